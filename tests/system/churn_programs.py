"""What the hosts and functions of churn.py run, as Python sources."""

from lifecycle import ARMS

# Each class but those on memif sets a bit of the DSCP, so a packet says which it has crossed.
SOCKETS = """
import contextlib, select, socket, sys
def open_socket(address):
    v6 = ":" in address
    made = socket.socket(socket.AF_INET6 if v6 else socket.AF_INET, socket.SOCK_DGRAM)
    made.setsockopt(*((socket.IPPROTO_IPV6, socket.IPV6_RECVTCLASS) if v6 else (socket.IPPROTO_IP, socket.IP_RECVTOS)), 1)
    return made
def receive(by):
    data, about, _, sender = by.recvmsg(9000, 64)
    return data, int.from_bytes(about[0][2], sys.byteorder) >> 2, sender
"""
# Answers with what the question has crossed.
ECHO = SOCKETS + """
ports = [open_socket(address) for address in sys.argv[1:]]
for port, address in zip(ports, sys.argv[1:]):
    port.bind((address, 7))
print(flush=True)
while True:
    for port in select.select(ports, [], [])[0]:
        data, crossed, sender = receive(port)
        with contextlib.suppress(OSError):  # it is between two cables
            port.sendto(bytes([crossed]) + data[1:], sender)
"""
# Asks on all of its flows all the time, short and in fragments. At a line of JSON it begins flows that may have one of the "marks" of their
# address, and says which of all have not been answered since, once there are none or its patience ends; and which ever had other marks. With "cold" the old
# flows may have them, too. And all the time it has flows of one packet, to port 9, until a line has "end".
ASKER = SOCKETS + """
import json, time
flows, silent, round_, has_ended = {}, None, 0, False
while True:
    due = time.monotonic() + 0.05
    for address in [] if has_ended else sys.argv[1:]:
        with open_socket(address) as passing, contextlib.suppress(OSError):
            passing.sendto(b"", (address, 9))
    for flow, (_, _, size, _) in flows.items():
        try:
            flow.send(bytes([0, round_]) + bytes(size))
        except OSError:
            pass
    while ready := select.select([*flows, sys.stdin], [], [], max(0, due - time.monotonic()))[0]:
        for flow in ready:
            if flow is sys.stdin:
                order = json.loads(sys.stdin.buffer.raw.readline())
                has_ended, marks = order["end"], order["marks"]
                for old, (_, allowed, _, _) in flows.items() if order["cold"] else ():
                    allowed.update(marks[old.getpeername()[0]])
                round_, deadline = round_ + 1, time.monotonic() + 30
                for address, size in ((address, size) for address in sys.argv[1:] for size in (1, 3000)):
                    made = open_socket(address)
                    made.connect((address, 7))
                    flows[made] = f"{address} from {made.getsockname()[1]}, {size} B, of round {round_}", set(marks[address]), size, set()
                silent = set(flows)
                continue
            try:
                data, back, _ = receive(flow)
            except OSError:
                continue
            flows[flow][3].update((data[0], back))
            if silent and data[1] == round_:
                silent.discard(flow)
    if silent is not None and (not silent or time.monotonic() > deadline):
        wrong = [f"{name}: {crossed}, not {allowed}" for name, allowed, _, crossed in flows.values() if not crossed <= allowed]
        print(json.dumps({"flows": len(flows), "silent": sorted(flows[flow][0] for flow in silent), "wrong": wrong}), flush=True)
        silent = None
"""
TCP_ECHO = """
import socket, socketserver
class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        try:
            while data := self.request.recv(9000):
                self.request.sendall(data)
        except OSError:
            pass
class Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6
server = Server(("::", 7), Echo)
print(flush=True)
server.serve_forever()
"""
# Talks on half of its connections all the time, and on the others once at each line. At a line with a list of connections it gives these up and begins
# others, and says which have not been answered since. They have the names of `glocal flow ls`. With PROBES it speaks again when it has waited for an answer
# for a second.
CALLER = """
import itertools, json, os, socket, sys, threading, time
answered = {}
def talk(name, line, is_quiet):
    try:
        while wanted := answered.get(name):
            if not (is_quiet and wanted.is_set()):
                line.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, "PROBES" in os.environ)
                line.sendall(bytes(3000))
                if len(line.recv(3000, socket.MSG_WAITALL)) < 3000:
                    return
                line.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, False)
                wanted.set()
            time.sleep(0.05)
    except OSError:
        pass
for order in sys.stdin:
    answered = {name: threading.Event() for name in answered if name not in json.loads(order)}
    for address, is_quiet in itertools.product(sys.argv[1:], (False, True)):
        line = socket.create_connection((address, 7), 40)
        line.settimeout(None)
        for option, value in (socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1), (socket.TCP_KEEPCNT, 127):
            line.setsockopt(socket.IPPROTO_TCP, option, value)
        name = "tcp " + " > ".join(f"[{host}]:{port}" if ":" in host else f"{host}:{port}" for host, port, *_ in (line.getsockname(), line.getpeername()))
        answered[name] = threading.Event()
        threading.Thread(target=talk, args=(name, line, is_quiet), daemon=True).start()
    deadline = time.monotonic() + 60
    print(json.dumps({name: event.wait(deadline - time.monotonic()) for name, event in answered.items()}), flush=True)
"""
# A function that rewrites and keeps no state: it flips the bit that is its argument in the third octet of the initiator's address, and sets it in the DSCP.
TRANSLATOR = ARMS + r"""
import struct, sys

BIT = 1 << int(sys.argv[1])
SOL_PACKET, PACKET_AUXDATA, TAGGED, EVERYTHING = 263, 8, 1 << 4, 3
SUM_AT = {6: 16, 17: 6, 58: 2}
for arm, name in zip(arms, ("in", "out")):
    arm.setsockopt(SOL_PACKET, PACKET_AUXDATA, 1)
    arm.setsockopt(socket.SOL_SOCKET, 33, 1 << 22)  # SO_RCVBUFFORCE
    arm.bind((name, EVERYTHING))

def change(frame, at, to, *sums):  # RFC 1624
    difference = 0xffff - struct.unpack_from("!H", frame, at)[0] + to
    struct.pack_into("!H", frame, at, to)
    for each in sums:
        total = 0xffff - struct.unpack_from("!H", frame, each)[0] + difference
        struct.pack_into("!H", frame, each, 0xffff - total % 0xffff)

def translate(frame, way):
    first, fragment = struct.unpack_from("!H4xH", frame, 14)
    if first >> 12 == 4:
        address, protocol, offset, payload, own_sums = 28 + 4 * way, frame[23], fragment & 0x1fff, 34, [24]
        change(frame, 14, first | BIT << 2, 24)
    else:
        address, protocol, offset, payload, own_sums = 24 + 16 * way, frame[20], 0, 54, []
        change(frame, 14, first | BIT << 6)
        if protocol == 44:
            protocol, offset, payload = frame[54], struct.unpack_from("!H", frame, 56)[0] >> 3, 62
    sums = [payload + SUM_AT[protocol]] if offset == 0 and protocol in SUM_AT else []
    change(frame, address, struct.unpack_from("!H", frame, address)[0] ^ BIT << 8, *own_sums, *sums)

while True:
    for ready in select.select(arms, [], [])[0]:
        frame, about, _, where = ready.recvmsg(2000, 64)
        if where[2] != socket.PACKET_HOST or frame[12:14] not in (b"\x08\x00", b"\x86\xdd"):
            continue
        frame, way = bytearray(frame), arms.index(ready)
        status, _, _, _, _, tag, _ = struct.unpack("IIIHHHH", about[0][2])
        if status & TAGGED:  # the edge's checks are not
            translate(frame, way)
        arms[1 - way].send(heads[1 - way] + (struct.pack("!HH", 0x8100, tag) if status & TAGGED else b"") + frame[12:])
"""
# The tunnel router of a LISP site, whose host has the device `site`. It sends all to the RLOC that its last line of input says.
XTR = """
import contextlib, fcntl, os, select, socket, struct, subprocess, sys
rloc, tenant, host = sys.argv[1:]
TUNSETIFF, TUN_WITHOUT_INFO, UDP_NO_CHECK6_RX, HAS_INSTANCE_ID = 0x400454ca, 0x1001, 102, 0x08
inside = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(inside, TUNSETIFF, struct.pack("16sH", b"site", TUN_WITHOUT_INFO))
subprocess.run(["ip", "link", "set", "site", "netns", host], check=True)
outside = socket.socket(socket.AF_INET6 if ":" in rloc else socket.AF_INET, socket.SOCK_DGRAM)
outside.setsockopt(socket.IPPROTO_UDP, UDP_NO_CHECK6_RX, 1)
outside.bind((rloc, 4341))
head, edge = struct.pack("!B3xI", HAS_INSTANCE_ID, int(tenant) << 8), None
print(flush=True)
while True:
    for ready in select.select([sys.stdin, inside, outside], [], [])[0]:
        with contextlib.suppress(OSError):
            if ready is sys.stdin:
                edge = sys.stdin.buffer.raw.readline().decode().strip() or sys.exit()
            elif ready is outside:
                os.write(inside, outside.recv(2000)[len(head):])
            elif (packet := os.read(inside, 2000)) and edge:
                outside.sendto(head + packet, (edge, 4341))
"""
