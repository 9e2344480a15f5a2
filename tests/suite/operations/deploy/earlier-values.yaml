# Values that the chart of e4f16d8a also accepts.
image: registry.example.com/oncesink:1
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
