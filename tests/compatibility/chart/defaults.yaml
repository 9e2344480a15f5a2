# The default of each value.

imagePullSecrets: []

nameOverride: ""
fullnameOverride: ""
commonLabels: {}

config: {}
files: {}

secrets: []
envFromSecrets: []
env: []

replicas: 2
minReadySeconds: 30
terminationGracePeriodSeconds: 60
resources:
  requests:
    cpu: 250m
    memory: 256Mi
  limits:
    memory: 512Mi

podDisruptionBudget:
  enabled: false
  maxUnavailable: 1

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
extraVolumes: []
extraVolumeMounts: []
initContainers: []

serviceAccount:
  create: true
  name: ""
  annotations: {}

monitor:
  enabled: true
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      memory: 256Mi

migrate:
  enabled: false
  envFromSecrets: []

check:
  enabled: false

podMonitor:
  enabled: false
  labels: {}
  interval: 15s
prometheusRule:
  enabled: false
  labels: {}

dashboard:
  enabled: false
  labels:
    grafana_dashboard: "1"
