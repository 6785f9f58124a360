# A single node: docker compose -f deploy/compose/one.yaml up -d
# Build the image from the release package first; see docs/installing.md. For clients on other machines, add one-external.yaml.
#
#                       name server      gRPC             console
#   on this machine     localhost:9876   localhost:8081   http://localhost:8080
#   in another service  contrail:9876    contrail:8081    http://contrail:8080
#
# Clients need credentials; see docs/access.md. This prints the secret of the user admin:
#
#   docker compose -f deploy/compose/one.yaml exec contrail cat /var/lib/contrail/admin.secret
#
# With ACCESS_MODE=off in the environment, anyone on this machine or in its containers may do anything.
name: contrail
services:
  contrail:
    image: contrail
    command: [--config, /etc/contrail/node.yaml]
    stop_grace_period: 30s
    restart: unless-stopped
    # The ports are on loopback only. This machine's clients need other routes than containers
    # do, so their name server is the external listener.
    ports: ["127.0.0.1:9876:9877", "127.0.0.1:10911:10911", "127.0.0.1:8081:8081", "127.0.0.1:8080:8080"]
    configs: [{source: node, target: /etc/contrail/node.yaml}]
    volumes: ["data:/var/lib/contrail"]
    healthcheck:
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3 && grep -q ' 200 ' <&3"]
      interval: 5s
      start_period: 60s
configs:
  node:
    content: |
      dir: /var/lib/contrail
      access: {mode: "${ACCESS_MODE:-enforce}"}
      nameServer: {listen: "0.0.0.0:9876"}
      remoting: {listen: "0.0.0.0:10911"}
      grpc: {listen: "0.0.0.0:8081"}
      external: {listen: "0.0.0.0:9877", advertise: "localhost:10911"}
      console: {listen: "0.0.0.0:8080", hosts: [contrail]}
      alerts: {pageURL: "http://localhost:8080"}
volumes:
  data:
