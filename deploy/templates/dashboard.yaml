{{- if .Values.dashboard.enabled -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-dashboard
  labels:
    {{- toYaml .Values.dashboard.labels | nindent 4 }}
data:
  oncesink.json: {{ .Files.Get "grafana/dashboard.json" | toJson }}
{{- end }}
