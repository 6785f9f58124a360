image:
  repository: contrail # build it with the Dockerfile in the release package
  tag: latest
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of pods. A cluster of 3 tolerates the loss of one pod, and a cluster of 5 the loss of two. A single pod has no redundancy.
nodes: 3
# The node ID of each pod, in order. Empty means 1, 2, 3 and so on. A pod that lost its volume needs a new ID.
nodeIds: []
# Node IDs that are no longer in use. Never remove an ID from this list.
retiredIds: []
# The IDs that the cluster was first installed with. `helm upgrade` reads them from the release. Set them before you change
# nodes or nodeIds if the chart is rendered without access to the cluster, as with `helm template` or Argo CD.
founders: []
# The broker groups, which clients see as broker names. More groups spread the load over the nodes. This list cannot change after the
# first install; add groups with `contrail cluster add-group` instead.
brokerGroups: [broker-a, broker-b, broker-c]

# An upgrade cannot change these by itself. See docs/installing.md.
storage:
  size: 100Gi
  className: ""

# Each node takes its memory budget from the memory limit. Keep that at 1Gi or more with the embedded trail engine.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 4Gi}

# Pod anti-affinity. With `required`, a pod stays pending until it can have a host to itself. With `preferred`, pods share a host if necessary.
spread: required
nodeSelector: {}
tolerations: []
# Spreading over availability zones: required, preferred or none. With `required`, every host needs the label topology.kubernetes.io/zone.
zoneSpread: preferred
podAnnotations: {}
# The IDs that the pods run with. With `runAsUser: auto`, the platform assigns both, as OpenShift does.
runAsUser: 10001
runAsGroup: 10001

# The timing of updates and evictions. See docs/installing.md.
update:
  # How long a new pod is ready before the next one stops. The cluster's DNS server and Java each cache the old address for 30 s.
  minReadySeconds: 65
  # How long a pod that stops keeps accepting connections. It must cover the time that load balancers take to remove the pod.
  balancerSeconds: 20
  # The longest time for which it waits for its clients to move.
  drainSeconds: 75
  # The longest time for which it waits for another pod to return, if a broker group would lose its majority.
  keepMajoritySeconds: 3600
  # The one revision that `helm upgrade` may create although a pod is not ready. The chart's error names the number.
  forceRevision: 0

# Fills the empty volumes of a new release from a backup. See docs/installing.md.
restore:
  # s3://BUCKET/PREFIX, or a directory from extraVolumeMounts.
  from: ""
  # More flags for `contrail restore`. Example: ["--to=2026-12-24T08:15:00+01:00"]
  flags: []

# Access control: off, observe or enforce. `observe` only reports the requests that `enforce` would reject. See docs/access.md.
access:
  mode: enforce
# The name of a Secret with the keys cluster.key and admin.secret. If empty, the first install generates one, which survives an uninstall.
# It is required if the chart is rendered without access to the cluster, as with `helm template` or Argo CD.
existingSecret: ""

# The name of a Secret with tls.crt and tls.key for client connections. If empty, each node generates a self-signed certificate at startup.
tlsSecret: ""
# More uses of tlsSecret. Each mode is disabled, permissive or enforcing. In a running cluster, change a mode by one step for
# each upgrade. See docs/tls.md for the names that the certificate needs.
tls:
  # HTTPS for the console. With enforcing, set serviceMonitor.tlsConfig too.
  console: disabled
  # Mutual TLS between nodes, instead of the encryption with the cluster key. The Secret also needs ca.crt.
  replication: disabled
  # Verify the other nodes' broker and gRPC ports with ca.crt. Enable this only after all pods use tlsSecret.
  verifyNodes: false

# Access for clients outside Kubernetes, through one Service. It requires access.mode: enforce. See docs/networks.md.
external:
  enabled: false
  # The host name or IP address that clients dial.
  host: ""
  # LoadBalancer, NodePort, or ClusterIP behind a TCP proxy of your own.
  type: LoadBalancer
  # The port that clients dial. 0 means 9877, or 30877 for a NodePort.
  port: 0
  # Go, C++ and older Java remoting clients need a port for each broker group. To serve them, list all broker groups here,
  # including those added later. They get the ports after `port` in this order, so only append to the list.
  brokerPorts: []
  # Serve only producers and consumers, and reject administrative requests even from a super user. Turn this on unless
  # mqadmin or the contrail commands must work from outside.
  applicationsOnly: false
  # With enforcing, external clients must use TLS. If empty, the modes of the other client ports apply.
  tls: ""
  # The addresses or networks from which the load balancer sends the PROXY protocol.
  trustedProxies: []
  # The Service's externalTrafficPolicy. With many load balancers, Local keeps the clients' addresses without the PROXY protocol.
  # If empty, it is Local for a LoadBalancer and Cluster for a NodePort.
  trafficPolicy: ""
  # The Service's loadBalancerSourceRanges and annotations.
  sourceRanges: []
  annotations: {}

trail:
  # Where the trail is stored: embedded, off, or clickhouse://user:password@host:port/database
  engine: embedded

# Additional host names and addresses at which users open the console. The Services' own names are always allowed.
# Links in alerts and dashboards lead to config.alerts.pageURL, whose host is allowed too. Its default suits a port-forward to 8080.
consoleHosts: []
# The DNS domain of the Kubernetes cluster, with which the Services' full names end.
clusterDomain: cluster.local

# Any other settings from docs/configuration.md, in the format of a node's configuration file. Example: {log: {keepFor: 7d}}
config: {}

# Extra environment variables and volumes for the pods, and their service account. Use them to supply credentials for log.store, for example.
env: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []
serviceAccountName: ""

serviceMonitor:
  enabled: false
  labels: {}
  # The name of a Secret with the keys username and password, for a user that may view the cluster (docs/monitoring.md).
  # If it is empty and access.mode is enforce, Prometheus signs in as the admin.
  basicAuthSecret: ""
  # If set, Prometheus scrapes with HTTPS. Example: {serverName: mq.example.com, ca: {secret: {name: mq-tls, key: ca.crt}}}
  tlsConfig: {}

# The alert rules for this release, which also notice pods that are deleted or pending. They require serviceMonitor.enabled, and
# replace contrail.rules.yaml. See docs/monitoring.md.
prometheusRule:
  enabled: false
  # The labels by which Prometheus selects rules. If empty, those of serviceMonitor apply.
  labels: {}
