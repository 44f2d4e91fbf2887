image:
  # Build deploy/Dockerfile and push it to your registry; no public image exists.
  repository: strom
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The three etcd members that hold the cluster's metadata; see docs/operations/metadata-store.md.
metadata:
  # A Secret with tls.crt, tls.key and ca.crt of a CA for etcd alone. Turns on mutual TLS, and cannot be added later.
  # The certificate must name each NAME-metadata-N.NAME-headless.NAMESPACE.svc.CLUSTER_DOMAIN. Required with security.secret.
  tlsSecret: ""
  # Allows an upgrade that adds or removes tlsSecret or zookeeper.address; see docs/operations/containers.md.
  confirmMove: false
  resources:
    requests: { cpu: 100m, memory: 512Mi }
  nodeSelector: {}
  tolerations: []
  storage:
    # Defragmenting needs room for a second copy of the database, whose quota is 2 GiB.
    size: 8Gi
    className: ""

zookeeper:
  # Comma-separated list of host:port. If set, the cluster uses this ZooKeeper, and the chart runs no etcd.
  address: ""

remoteStorage:
  # Storage that all servers share. Set exactly one: a URI such as s3://bucket/prefix, or a ReadWriteMany claim.
  url: ""
  existingClaim: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or another store's variables, such as AZURE_STORAGE_KEY.
  # Omit it if the service account has an identity in the cloud.
  credentialsSecret: ""

backup:
  # Turns on backups; see docs/operations/backup.md. Set one: a URI such as s3://bucket/prefix, or a ReadWriteMany claim.
  # It holds secrets, so it must be outside remoteStorage.
  url: ""
  existingClaim: ""

restore:
  # STOPS ALL SERVERS, and runs `strom cluster restore` as a Job; see docs/operations/containers.md.
  enabled: false
  # The Job changes nothing unless this is false.
  dryRun: true
  # Further arguments, such as --accept-loss.
  args: []

lake:
  # With builtin, the coordinator writes the lake tables; with external, your own workers do. If this is empty, an upgrade keeps
  # the installed mode, and a new release is builtin unless config has datalake.format.
  tiering: ""

zones:
  # Each role's pods are spread over this node label, whose value becomes a tablet server's rack.
  label: topology.kubernetes.io/zone
  # Leaves a pod pending rather than spreading unevenly. Set it at installation, because a volume stays in its zone.
  required: false
  # Reads the label from the node, which takes a ClusterRole. Racks need this before Kubernetes 1.35, and for other labels.
  readNodes: false

security:
  # A Secret with the key secrets.yaml, which deploy/make_secrets writes. Turns on logins and ACLs; see docs/operations/security.md.
  secret: ""
  # A Secret with tls.crt, tls.key and ca.crt. Turns on TLS for the HTTP port and for tlsListeners.
  # The certificate must be valid for *.NAME-headless.NAMESPACE.svc.CLUSTER_DOMAIN, and for the service's name.
  tlsSecret: ""
  # With CLIENT too, Fluss's clients need `strom proxy`.
  tlsListeners: INTERNAL,CLIENT

kafka:
  # Serves Kafka clients on port 9092 of the tablet servers; see docs/reference/kafka.md. With security.secret, they must log in.
  enabled: false
  # With security.tlsSecret: whether this listener uses TLS.
  tls: true

postgres:
  # Lets PostgreSQL clients read on port 5433 of the service; see docs/reference/postgres.md. With security.secret, they must log in.
  enabled: false
  # With security.tlsSecret: whether this port requires TLS.
  tls: true

# Options of all servers; see docs/reference/config.md. Nested keys are joined with dots, and lists with commas.
config:
  default.replication.factor: 3
  log.replica.min-in-sync-replicas-number: 2
  zookeeper.client.session-timeout: 10 s

# These are added to the servers and the restore Job, in Kubernetes's syntax. The same four lists under coordinator, tablet or
# metadata apply to that role alone. The Job also gets the coordinator's.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

coordinator:
  replicas: 2
  # As for tablet.resources. The coordinator's memory also holds the tiering worker, if that is built in.
  resources:
    requests: { cpu: 250m, memory: 1Gi }
  nodeSelector: {}
  tolerations: []

tablet:
  # Before lowering this, move the buckets off the last servers; see docs/operations/deployment.md.
  replicas: 3
  # A started pod is not ready until its replicas are in their ISRs, or for this long. Upgrades and node drains wait for it.
  isrWait: 30min
  # The server sizes its memory budgets and queries by the memory limit, which defaults to the request. Without a CPU limit,
  # it runs one shard per requested core.
  resources:
    requests: { cpu: "1", memory: 2Gi }
  nodeSelector: {}
  tolerations: []
  storage:
    size: 50Gi
    # Defaults to the cluster's default storage class.
    className: ""

serviceAccount:
  annotations: {}

clusterDomain: cluster.local

podMonitor:
  # Needs the Prometheus Operator.
  enabled: false
  labels: {}
  # With security.secret: a Secret with the username and password of a user who has DESCRIBE on the cluster.
  loginSecret: ""
