{{- if .Values.dashboard.enabled }}
{{- $name := printf "%s-dashboard" (include "oncesink.name" .) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "oncesink.metadata" (dict "root" . "name" $name "labels" .Values.dashboard.labels) | nindent 2 }}
data:
  oncesink.json: {{ .Files.Get "grafana/dashboard.json" | toJson }}
{{- end }}
