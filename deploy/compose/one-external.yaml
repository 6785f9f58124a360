# Opens the node of one.yaml to other machines, on one port and always with access control. See docs/networks.md.
#
#   export PUBLIC_HOST=mq.example.com               # the name or IP address at which clients reach this machine
#   export ADMIN_SECRET=$(openssl rand -hex 16)     # save this: it is the secret of the user admin
#   docker compose -f deploy/compose/one.yaml -f deploy/compose/one-external.yaml up -d
#
# Clients, including other containers, use PUBLIC_HOST:9877, both as the name server and as the gRPC endpoint.
# This file needs Docker Compose 2.24.4.
services:
  contrail:
    ports: !override ["${PUBLIC_PORT:-9877}:9877", "127.0.0.1:9876:9876", "127.0.0.1:10911:10911", "127.0.0.1:8081:8081", "127.0.0.1:8080:8080"]
    secrets: [admin]
    environment:
      # The external listener now serves other machines, so the name server's own routes are for this machine.
      CONTRAIL_REMOTING_ADVERTISE: "localhost:10911"
      CONTRAIL_EXTERNAL_LISTEN: ":9877"
      CONTRAIL_EXTERNAL_ADVERTISE: "${PUBLIC_HOST:?set it to the name or IP address at which clients reach this machine}:${PUBLIC_PORT:-9877}"
      CONTRAIL_EXTERNAL_APPLICATIONS_ONLY: "true"
      CONTRAIL_ACCESS_MODE: enforce
      CONTRAIL_ACCESS_SECRET_FILE: /run/secrets/admin
secrets:
  admin: {environment: ADMIN_SECRET}
