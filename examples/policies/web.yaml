# The service of configs/figure3.yaml with a policy in Lua (docs/policies.md). Try nearest.lua in its place.
services:
  - name: web
    match:
      - {protocol: tcp, source: 10.1.0.0/24, destination_ports: 80}
    chain: [firewall, tcp-optimiser]
    policy: {name: script, file: premium.lua}
