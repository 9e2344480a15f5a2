# docs/operations/kubernetes.md explains how to use the chart.

# The image is required, because none has been published. Give either one string with its tag or digest, or
# these parts. They must include a tag or a digest.
#   image:
#     repository: registry.example.com/oncesink
#     tag: "0.1.0"
#     digest: sha256:...
#     pullPolicy: IfNotPresent
# There is no empty default, because Helm warns about a value whose type differs from that of its default.

# The names of the Secrets for pulling the image.
imagePullSecrets: []

# The objects are named after the release. nameOverride is appended to that name, and fullnameOverride replaces
# it. Changing either in an installed release replaces its objects.
nameOverride: ""
fullnameOverride: ""
# More labels for all objects and pods.
commonLabels: {}

# The text of each configuration file, by its name without ".toml". At least one is required.
#   --set-file config.orders=sinks/orders.toml
config: {}
# Other files in the same directory, /etc/oncesink, such as schemas or a CA certificate.
#   --set-file 'files.order\.avsc=sinks/order.avsc'
files: {}

# The names of existing Secrets to mount. Refer to a key as ${file:/run/secrets/NAME/KEY}.
secrets: []
# The names of existing Secrets whose keys become environment variables. Refer to one as ${env:KEY}.
envFromSecrets: []
# More environment variables, in the form that a container has them.
env: []

replicas: 2
# A new pod must stay ready for this long before an old one is stopped.
minReadySeconds: 30
# This must cover 15 seconds for a last scrape, the option drain, and the time to leave the consumer group.
terminationGracePeriodSeconds: 60
resources:
  requests:
    cpu: 250m
    memory: 256Mi
  limits:
    memory: 512Mi

# Limits how many pods of the sinks can be evicted at once, as a number or a percentage.
podDisruptionBudget:
  enabled: false
  maxUnavailable: 1

# These apply to all pods, including those of the Jobs.
podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  seccompProfile:
    type: RuntimeDefault
nodeSelector: {}
tolerations: []
affinity: {}
# More volumes, and their mounts in oncesink's container. The chart's own volumes are named config, tmp,
# secrets and secrets-NUMBER.
extraVolumes: []
extraVolumeMounts: []
# An init container with "restartPolicy: Always" is a sidecar, such as a database proxy.
initContainers: []

serviceAccount:
  create: true
  # The default is the name of the Deployment, or the namespace's default account if none is created.
  name: ""
  annotations: {}

# The lag exporter, which reports the lag even while no pod of the sinks is running.
monitor:
  enabled: true
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      memory: 256Mi

# A Job that runs `oncesink migrate` before each installation and upgrade.
migrate:
  enabled: false
  # Secrets whose keys take precedence over those of envFromSecrets, such as a login that may create tables.
  envFromSecrets: []

# A Job that runs `oncesink check` with the new files and image, after the migration and before any pod changes.
check:
  enabled: false

# The next two need Prometheus Operator. Give them the labels by which your Prometheus selects them.
podMonitor:
  enabled: false
  labels: {}
  interval: 15s
prometheusRule:
  enabled: false
  labels: {}

# A ConfigMap with the dashboard, for the sidecar of Grafana's chart.
dashboard:
  enabled: false
  labels:
    grafana_dashboard: "1"
