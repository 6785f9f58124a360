# Opens the nodes of cluster.yaml to other machines, through HAProxy and always with access control. See docs/networks.md.
#
#   export PUBLIC_HOST=mq.example.com               # the name or IP address at which clients reach this machine
#   docker compose -f deploy/compose/cluster.yaml -f deploy/compose/cluster-external.yaml up -d
#
# Clients use PUBLIC_HOST:9877, both as the name server and as the gRPC endpoint. Go, C++ and older Java remoting clients
# are then sent to the ports 9878 to 9880. This file changes the Docker network, so run `down` first if the cluster is up.
x-node: &node
  environment:
    CONTRAIL_EXTERNAL_LISTEN: ":9877"
    CONTRAIL_EXTERNAL_ADVERTISE: "${PUBLIC_HOST:?set it to the name or IP address at which clients reach this machine}:9877"
    CONTRAIL_EXTERNAL_BROKERS: '{broker-a: {listen: ":9878"}, broker-b: {listen: ":9879"}, broker-c: {listen: ":9880"}}'
    CONTRAIL_EXTERNAL_TRUSTED_PROXIES: "${SUBNET:-172.30.77}.10"
    CONTRAIL_EXTERNAL_APPLICATIONS_ONLY: "true"
    CONTRAIL_ACCESS_MODE: enforce
services:
  node1: *node
  node2: *node
  node3: *node
  haproxy:
    image: haproxy:3.2.21
    restart: unless-stopped
    ports: ["9877-9880:9877-9880"]
    networks: {default: {ipv4_address: "${SUBNET:-172.30.77}.10"}}
    configs: [{source: haproxy, target: /usr/local/etc/haproxy/haproxy.cfg}]
networks:
  default:
    ipam: {config: [{subnet: "${SUBNET:-172.30.77}.0/24", ip_range: "${SUBNET:-172.30.77}.128/25"}]}
configs:
  haproxy:
    content: |
      global
        maxconn 8000
      resolvers docker
        nameserver embedded 127.0.0.11:53
      listen contrail
        mode tcp
        bind :9877-9880
        balance leastconn
        option redispatch 1
        option httpchk GET /readyz?external
        timeout connect 2s
        timeout client 5m
        timeout server 5m
        # A server without a port is reached on the port that the client has used.
        default-server send-proxy-v2 check port 8080 on-marked-down shutdown-sessions resolvers docker init-addr libc,none
        server node1 node1
        server node2 node2
        server node3 node3
