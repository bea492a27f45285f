# docs/kubernetes.md explains these values. values.schema.json refuses any other.

# The prefix of every object's name. Default: the release's name, with -ottla added unless it has "ottla".
fullnameOverride: ""
clusterDomain: cluster.local

image:
  repository: ottla
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of brokers. A broker's node.id is its pod's ordinal plus one.
replicas: 3
# How many of the first brokers form the controller quorum. 0 means 3, or 1 with fewer than three brokers.
# It cannot change after the installation, and `controllers.replicas` replaces it.
voters: 0

# Broker settings by their Kafka names. They override the chart's own.
config:
  # Leadership returns to a restarted broker within this time after it has caught up.
  leader.imbalance.check.interval.seconds: 5
# For the broker container, in Kubernetes's own formats.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# A broker with full buffers uses more than 1Gi. In production, request as much memory as the limit.
resources:
  requests: { cpu: 250m, memory: 1Gi }
  limits: { memory: 2Gi }
# Kubernetes does not let these change after the installation.
storage:
  size: 50Gi
  # Default: the cluster's default class.
  className: ""

rack:
  # The node label that becomes broker.rack. Reading it needs a ClusterRole. If this is empty, or a node
  # lacks the label, the rack is the node's name.
  nodeLabel: topology.kubernetes.io/zone
  # soft prefers an even spread over the racks, and hard requires it.
  spread: soft
# soft prefers one broker per node, and hard requires it.
antiAffinity: soft
# soft prefers one voter per node, and hard requires it. Other brokers may still share a voter's node.
voterSpread: soft
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
# With OnDelete, a change reaches a pod only when you delete it.
updateStrategy: RollingUpdate
# Must exceed controlled.shutdown.max.ms (30 s) plus 10 s for closing the logs.
terminationGracePeriodSeconds: 60
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
serviceAccount:
  # For example the cloud role that may write backups. The image then needs a package; see docs/object-store.md.
  annotations: {}

# Controller-only nodes, with ids from 1001. With 0, the first brokers are the controllers.
controllers:
  replicas: 0
  resources:
    requests: { cpu: 100m, memory: 384Mi }
    limits: { memory: 512Mi }
  storage:
    size: 5Gi
    className: ""

scaling:
  # Whether an upgrade that adds brokers moves replicas to them.
  rebalance: false
  # For each broker, during a rebalance or a drain.
  throttleBytesPerSecond: 52428800
  # Whether a drain may leave a partition on fewer racks.
  allowFewerRacks: false
  # A ValidatingAdmissionPolicy that refuses to remove a pod before its broker is drained. From Kubernetes 1.30.
  admissionPolicy: true

disruptionBudget:
  enabled: true
  # One small pod that holds evictions while a partition is at min.insync.replicas.
  guard: true
  # Also hold them for partitions with no more replicas than min.insync.replicas, which blocks every node drain.
  strict: false

# Listeners for clients outside the cluster.
external:
  # None, NodePort, LoadBalancer or PortForward.
  type: None
  # The advertised host, in which {ordinal} stands for the pod's ordinal. Default: the node's or the load
  # balancer's address, or localhost with PortForward.
  host: ""
  # The ports of pod 0. Each further pod adds one. Load balancers use 9092 and 9192 instead.
  kafkaPort: 31092
  grpcPort: 31192
  # For each Service. {ordinal} is replaced here too.
  annotations: {}
  loadBalancerSourceRanges: []
  # NodePort and LoadBalancer need this without `security.enabled`, to confirm that only trusted clients can reach them.
  allowAnonymous: false

# The console, the HTTP API and the schema registry on port 9292. `security.enabled` and `ingress.enabled`
# turn them on too. Without security, every client that reaches the port may do everything.
console:
  enabled: false
ingress:
  enabled: false
  host: ""
  className: ""
  annotations: {}
  tlsSecret: ""
  # Needed without `security.enabled`, to confirm that something else authenticates the Ingress's users.
  allowAnonymous: false

# TLS, logins and ACLs on every listener. It cannot change after the installation.
security:
  enabled: false
  # The password of the super user admin. Default: a random one in the Secret NAME-admin.
  adminPasswordSecret: { name: "", key: password }
  # Single sign-on. With issuer and jwksUrl, every listener also accepts the provider's tokens.
  oidc:
    issuer: ""
    jwksUrl: ""
    audience: ottla
    userClaim: sub
    groupsClaim: groups
    # With clientId, people sign in to the console. clientSecret names a Secret with the key client-secret.
    clientId: ""
    clientSecret: ""
    # The address at which browsers reach the console. Default: https:// and ingress.host.
    publicUrl: ""
  tls:
    # generated, certManager or secrets. Each broker has a Secret NAME-broker-ID with tls.crt, tls.key and ca.crt.
    source: generated
    # Further names and addresses in generated and cert-manager's certificates.
    extraHosts: []
    days: 365
    # With certManager: an issuer that fills in ca.crt, such as { name: my-ca, kind: ClusterIssuer }.
    issuerRef: {}
    # With secrets: one Secret for all brokers instead, and its certificate's principal, such as User:CN=ottla.
    sharedSecret: ""
    principal: ""
    # The pods are prepared for the Secrets of this many brokers. Raising it causes a rolling restart.
    maxBrokers: 12

# Created or updated after each installation and upgrade, and never deleted. A setting or an ACL that
# you remove from these two lists is removed from the cluster.
#   - { name: orders, partitions: 6, replicationFactor: 3, configs: { retention.ms: 1d } }
topics: []
# Without passwordSecret, a user gets a random password in the Secret NAME-user-USER.
#   - name: billing
#     passwordSecret: { name: billing, key: password }
#     acls: [{ operation: read, resourceType: topic, resourceName: orders }]
users: []
setup:
  # Also removes the settings and ACLs of these topics and users that the chart did not apply.
  prune: false
  # Makes changes that can lose records, such as a shorter retention. Otherwise they are only reported.
  allowShorten: false

backup:
  # remote.log.storage.url, such as s3://bucket/prefix?region=eu-west-1. Empty turns backups off.
  url: ""
  intervalMs: 900000
  retentionMs: 604800000
  # A Secret whose keys become variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  credentialsSecret: ""
  # A Secret whose key ca.crt has the store's private CA.
  caSecret: ""
  # The id, ARN or alias of the KMS key with which S3 encrypts the objects.
  kmsKeyId: ""
  # HTTPS_PROXY and HTTP_PROXY. If the URL has a password, set those in credentialsSecret instead.
  proxy: ""
  noProxy: ""

# `ottla monitor`, which probes every broker as a client.
monitor:
  enabled: false
  intervalMs: 100

# `ottla mirror run`, which copies topics from a Kafka or Ottla cluster into this one.
mirror:
  enabled: false
  # The source's Kafka listeners, as host:port,host:port.
  source: ""
  # Regular expressions that match whole names.
  topics: []
  # A Secret with the key client.properties, and the stores that it names. Only the copier mounts it, at
  # /etc/ottla/source.
  sourceSecret: ""
  # Further options of the command, such as [--schemas, --schedules, --rate-limit=10MB].
  extraArgs: []
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 512Mi }

# These two need the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  # For the ServiceMonitors and the PrometheusRule, so that Prometheus selects them.
  labels: {}
  # A PrometheusRule with Ottla's alerts. One release per Prometheus is enough.
  alerts: true

networkPolicy:
  # true or false. Default: true without `security.enabled`.
  enabled: null
  # The peers that may use the Kafka, gRPC and HTTP ports. Default: the pods of this namespace.
  clients:
    - podSelector: {}
  # Further peers for the HTTP ports, such as Prometheus and the ingress controller.
  http: []

# For the init containers, the jobs, the guard and the monitor.
taskResources:
  requests: { cpu: 10m, memory: 96Mi }
  limits: { memory: 256Mi }
