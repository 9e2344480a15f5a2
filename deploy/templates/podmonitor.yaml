{{- /* Each PodMonitor becomes a job, and the exporter needs one of its own. */}}
{{- if .Values.podMonitor.enabled }}
{{- $names := list .Release.Name }}
{{- if .Values.monitor.enabled }}
  {{- $names = append $names (printf "%s-monitor" .Release.Name) }}
{{- end }}
{{- range $names }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote . }}
  labels:
    {{- toYaml $.Values.podMonitor.labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ quote . }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $.Values.podMonitor.interval }}
{{- end }}
{{- end }}
