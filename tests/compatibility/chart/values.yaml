# Every value, none with its default. This file is validated, but never installed.

image:
  repository: registry.example.com/oncesink
  tag: "1"
  digest: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
  pullPolicy: Always

nameOverride: orders
fullnameOverride: shop-orders
commonLabels: { owner: sales }

podDisruptionBudget:
  enabled: true
  maxUnavailable: 50%

extraVolumes: [{ name: sockets, emptyDir: {} }]
extraVolumeMounts: [{ name: sockets, mountPath: /run/sockets }]
initContainers:
  - name: proxy
    image: registry.example.com/proxy:1
    restartPolicy: Always
    volumeMounts: [{ name: sockets, mountPath: /run/sockets }]

check:
  enabled: true

global: { team: shop }
imagePullSecrets: [registry]

config: { orders: "[kafka]", order_lines-2: "[kafka]" }
files: { Order.avsc: "{}" }

secrets: [database, kafka.tls]
envFromSecrets: [login-2]
env:
  - { name: ONCESINK_LOG, value: info }
  - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }

# These are the smallest numbers that are allowed.
replicas: 0
minReadySeconds: 0
terminationGracePeriodSeconds: 16
resources:
  requests: { cpu: 0.5, memory: 128Mi }
  limits: { cpu: 2, memory: 1Gi }

podLabels: { team: shop }
podAnnotations: { example.com/owner: shop }
podSecurityContext:
  runAsNonRoot: false
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  seccompProfile: { type: Unconfined }
nodeSelector: { kubernetes.io/os: linux }
tolerations: [{ key: batch, operator: Exists }]
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{ matchExpressions: [{ key: pool, operator: Exists }] }]
  podAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - { labelSelector: { matchLabels: { app: database } }, topologyKey: topology.kubernetes.io/zone }
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - { labelSelector: { matchLabels: { team: shop } }, topologyKey: kubernetes.io/hostname }

serviceAccount:
  create: false
  name: writer
  annotations: { role: writer }

monitor:
  enabled: false
  resources:
    requests: { cpu: 10m, memory: 32Mi }
    limits: { cpu: 1, memory: 128Mi }

migrate:
  enabled: true
  envFromSecrets: [owner]

podMonitor:
  enabled: true
  labels: { release: prometheus }
  interval: 1m
prometheusRule:
  enabled: true
  labels: { release: prometheus }

dashboard:
  enabled: true
  labels: { grafana_dashboard: shop }
