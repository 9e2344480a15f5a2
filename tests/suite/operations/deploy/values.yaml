# Values that enable every optional object. The chart of the last release must accept them too.
imagePullSecrets: [registry]
secrets: [database, kafka.tls]
envFromSecrets: [login]
env: [{ name: ONCESINK_LOG, value: info }]
files: { "notes.txt": "  {{ fail }}\r\n---\n\tend" }
podLabels: { team: shop }
podAnnotations: { note: "{{ .Release.Name }}" }
nodeSelector: { kubernetes.io/os: linux }
tolerations: [{ key: batch, operator: Exists }]
serviceAccount: { annotations: { role: writer } }
migrate: { enabled: true, envFromSecrets: [owner] }
podMonitor: { enabled: true, labels: { release: prometheus } }
prometheusRule: { enabled: true, labels: { release: prometheus } }
dashboard: { enabled: true }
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
