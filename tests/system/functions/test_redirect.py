"""A captive portal: one `redirect` rule of a netns function serves both IP versions."""

from testbed.cluster_file import nft
from testbed.functions import GOOD_V6, SUBSCRIBER, SUBSCRIBER_V6, start_function, use_chain
from testbed.web import GOOD, WebServer, address_seen

RULES = """table inet portal {
  chain prerouting { type nat hook prerouting priority dstnat; iifname "in" tcp dport 80 redirect to :8080; }
}"""


def test_requests_end_at_the_functions_own_server(lab, web):
    start_function(lab, {"name": "portal", "setup": [nft(RULES)]}, "portal-1")
    use_chain(lab, "portal")
    portal = WebServer(lab, "portal-1", ports=(8080,))
    assert [address_seen(lab["subscriber"], site, 20) for site in (GOOD, GOOD_V6)] == [SUBSCRIBER, SUBSCRIBER_V6]
    assert len(portal.requests_served()) == 2 and not web.requests_served()
