# Every value that ff885f3d added, none with its default. This file is validated, but never installed.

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
