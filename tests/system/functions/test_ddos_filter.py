"""examples/functions/ddos-filter.yaml, with the driver `memif`."""

from testbed.functions import example_class, start_function, use_chain
from testbed.web import GOOD
from tests.system.functions.checks import ENDS_SOON, assert_all_end_without_a_trace, assert_fails_over

RATE_PPS, BURST = 1000, 1100
ECHO = "while True: udp.sendto(*udp.recvfrom(9))"
# Prints how many datagrams it has sent, and how many were answered.
FLOOD = f"""import contextlib, socket, time
udp = socket.socket(type=socket.SOCK_DGRAM); udp.connect(("{GOOD}", 7000)); udp.setblocking(False)
began, sent, answers = time.monotonic(), 0, 0
while time.monotonic() - began < 3:
    with contextlib.suppress(OSError):
        while True: answers += len(udp.recv(9))
    for _ in range(20): sent += udp.send(b"?")
    time.sleep(0.001)
print(sent, answers)"""


def test_the_filter_fails_over_and_cuts_a_flood_to_its_rate(lab, web):
    for number in 1, 2:
        start_function(lab, example_class("ddos-filter") | ENDS_SOON, f"shield-{number}", f"dc{number}")
    use_chain(lab, "shield")
    assert_fails_over(lab)
    lab["web"].start_python(f"import socket; udp = socket.socket(type=socket.SOCK_DGRAM); udp.bind(('{GOOD}', 7000))\n{ECHO}")
    lab["web"].await_listener(7000)
    sent, answers = map(int, lab["subscriber"].python(FLOOD).stdout.split())
    assert 500 < answers <= 3 * RATE_PPS + BURST < sent
    assert_all_end_without_a_trace(lab)
