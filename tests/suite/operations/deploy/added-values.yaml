# The values that the chart of e4f16d8a does not have, except for the names.
image: { repository: registry.example.com/oncesink, tag: "1", pullPolicy: Always }
commonLabels: { owner: sales, reviewed: "" }
check: { enabled: true }
podDisruptionBudget: { enabled: true, maxUnavailable: 50% }

# A test compares these with Helm's output, so their keys are sorted as Helm sorts them.
extraVolumes: [{ emptyDir: {}, name: sockets }]
extraVolumeMounts: [{ mountPath: /run/sockets, name: sockets }]
initContainers:
  - image: registry.example.com/proxy:1
    name: proxy
    restartPolicy: Always
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
    volumeMounts: [{ mountPath: /run/sockets, name: sockets }]
