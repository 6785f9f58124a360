# Configuration for one node of a three-node cluster. The other nodes differ only in replication.id. See docs/configuration.md for all settings.
dir: /var/lib/contrail
console:
  listen: 0.0.0.0:8080
  # For HTTPS, see docs/tls.md:
  # cert: /etc/contrail/tls.crt
  # key: /etc/contrail/tls.key
access:
  mode: enforce # off allows everything; observe only reports the requests that enforce would reject
  secretFile: /etc/contrail/admin.secret
replication:
  id: 1
  keyFile: /etc/contrail/cluster.key
  # The key encrypts the traffic between nodes. To use your own certificates instead, see docs/tls.md:
  # tls: {mode: permissive, cert: /etc/contrail/tls.crt, key: /etc/contrail/tls.key, ca: /etc/contrail/ca.crt}
  nodes:
    - {id: 1, listen: 10.0.0.1:7911, nameServer: 10.0.0.1:9876, grpc: 10.0.0.1:8081, brokers: {broker-a: 10.0.0.1:10911, broker-b: 10.0.0.1:10921, broker-c: 10.0.0.1:10931}}
    - {id: 2, listen: 10.0.0.2:7911, nameServer: 10.0.0.2:9876, grpc: 10.0.0.2:8081, brokers: {broker-a: 10.0.0.2:10911, broker-b: 10.0.0.2:10921, broker-c: 10.0.0.2:10931}}
    - {id: 3, listen: 10.0.0.3:7911, nameServer: 10.0.0.3:9876, grpc: 10.0.0.3:8081, brokers: {broker-a: 10.0.0.3:10911, broker-b: 10.0.0.3:10921, broker-c: 10.0.0.3:10931}}
