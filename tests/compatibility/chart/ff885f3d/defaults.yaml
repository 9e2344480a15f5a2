# The default of each value that ff885f3d added.

nameOverride: ""
fullnameOverride: ""
commonLabels: {}

podDisruptionBudget:
  enabled: false
  maxUnavailable: 1

extraVolumes: []
extraVolumeMounts: []
initContainers: []

check:
  enabled: false
