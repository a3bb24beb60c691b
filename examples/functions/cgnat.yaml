# A carrier-grade NAT for IPv4. Sixteen subscribers share a public address, each with a block of 4,032 ports.
# docs/nat.md explains it.
#
#   glocal vnf apply examples/functions/cgnat.yaml
#   glocal vnf start cgnat-1 --class cgnat --at dc2
#   glocal nat who 198.51.100.0:30001             # who has this public port?
#
# Then name `cgnat` in a service's chain. Borders with BGP announce the pool; other routers must send it to a border.
vnf_classes:
  - name: cgnat
    nat:
      subscribers: [10.1.0.0/24, 100.64.0.0/22]
      pool: [198.51.100.0/24]
      ports: 4032
