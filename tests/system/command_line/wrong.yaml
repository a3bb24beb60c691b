# Wrong in many ways: what `glocal check` says about it is wrong.txt, to the letter.
cluster: My Lab
management: 10.255.0.1/24
underlay:
  mtu: 1550
  routers: [core]
nodes:
  - name: sub-edge
    roles: [egde]
    control: 10.255.0.11
    underlay: {router: cor, rloc: 172.16.1.2/30, gateway: 172.16.2.1}
    atachments:
      - name: subscribers
  - name: dc1
    roles: [edge, store, mano]
    control: 10.255.0.12:7400
    underlay: {router: core, rloc: 172.16.2.2/30, gateway: 172.16.2.1}
    attachments:
      - {name: hosts, gateway: 10.1.0.1/24, host: {name: dc1, addresses: [10.2.0.7/24]}}
flow: {idle_timeout: 60}
vnf_classes:
  - name: firewall
    stateful: yes
instances:
  - {name: fw-1, class: firewal, node: dc1}
services:
  - name: web
    priority: high
    match:
      - {source: 10.1.0.0/24, destination_ports: 8080-80}
    chain: [firewall, optimiser]
