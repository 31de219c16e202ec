# `marchland init --kubernetes NAME` writes a values file with name, nodes.first, nodes.count and both `files`.

# The nodes' addresses contain it, so it does not follow the release's name.
name: marchland
# Your game's image.
image: localhost/marchland:latest
imagePullPolicy: IfNotPresent
imagePullSecrets: []
# Settings for nodes and edges. See docs/configuration.md.
env:
  MARCHLAND_TELEMETRY__LOG_FORMAT: json

nodes:
  first: 1
  count: 3
  files: {}
  # Such as --await-rules.
  args: []
  # Rollouts and evictions wait until it is safe to stop a node. Ignored with fewer than three nodes.
  safeToStop: true
  # With OnDelete, a pod is updated only when you delete it.
  updateStrategy: RollingUpdate
  # How many pods, counted from the first, a rolling update leaves unchanged.
  partition: 0
  # To raise it later, see docs/kubernetes.md.
  storage: 10Gi
  storageClass: ""
  # The data folder on each volume. A restore needs a new one.
  folder: world
  # Two nodes on one machine fail together. Allow it only for a trial.
  shareMachines: false
  resources:
    requests: {cpu: 500m, memory: 512Mi}
  # These two also apply to the guard and to all jobs.
  nodeSelector: {}
  tolerations: []

edges:
  # With 0, players connect to the nodes. With null, an autoscaler of your own chooses.
  count: 2
  files: {}
  resources:
    requests: {cpu: 250m, memory: 256Mi}
  nodeSelector: {}
  tolerations: []

players:
  # The type of the service. Empty: LoadBalancer, but with only `proxies` you must choose.
  type: ""
  port: 443
  annotations: {}
  # Set one of these three. A secret of type kubernetes.io/tls, such as one from cert-manager:
  tlsSecret: ""
  # The addresses or networks of a proxy that terminates TLS:
  proxies: []
  # Accept passwords, tickets and API keys without TLS, on a network that you trust:
  plainText: false

backup:
  # With s3://BUCKET/PREFIX, the nodes back the world up themselves, and the CronJob below is left out.
  to: ""
  # Empty: as in the nodes' files, by default 1m.
  every: ""
  # Public keys. `init` sets that of its backup.key.
  encryptTo: []
  # Allow backups without a key. They hold the hashes of passwords.
  unencrypted: false
  # A secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and AWS_REGION or AWS_ENDPOINT_URL.
  credentialsSecret: ""
  # An existing service account whose role may use the bucket. With it, the secret is optional.
  serviceAccount: ""
  # A secret with the file backup.key. Only a restore reads it, so create it only for that.
  keySecret: ""
  # Of a CronJob that writes to a volume. Empty: none.
  schedule: "17 */6 * * *"
  # `health` reports it if that job has made no backup for this long.
  within: 1d
  keep: 28
  storage: 20Gi
  storageClass: ""

# Resources of the guard, the check and the backups. Empty: small requests, and the nodes' limits.
toolResources: {}

# Stops the world, and restores a backup into nodes.folder: its number, or "newest".
restore: ""
# Further options of `marchland restore`, such as --accounts-of-backup=7.
restoreArgs: []
