# The default of each value in e4f16d8a.

image: ""
imagePullSecrets: []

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
