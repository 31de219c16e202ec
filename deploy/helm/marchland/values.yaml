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
  storage: 10Gi
  storageClass: ""
  # The data folder on each volume. A restore needs a new one.
  folder: world
  # Two nodes on one machine fail together. Allow it only for a trial.
  shareMachines: false
  resources:
    requests: {cpu: 500m, memory: 512Mi}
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
  type: LoadBalancer
  port: 443
  annotations: {}
  # A secret of type kubernetes.io/tls, unless a proxy terminates TLS.
  tlsSecret: ""

backup:
  # Empty: no backups.
  schedule: "17 */6 * * *"
  keep: 28
  storage: 20Gi
  storageClass: ""

# Stops the world, and restores a backup into nodes.folder: its number, or "newest".
restore: ""
