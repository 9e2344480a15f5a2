{{- /* Each PodMonitor becomes a job, and the exporter needs one of its own. */}}
{{- if .Values.podMonitor.enabled }}
{{- $names := list (include "oncesink.name" .) }}
{{- if .Values.monitor.enabled }}
  {{- $names = append $names (printf "%s-monitor" (include "oncesink.name" .)) }}
{{- end }}
{{- range $names }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "oncesink.metadata" (dict "root" $ "name" . "labels" $.Values.podMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ quote . }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $.Values.podMonitor.interval }}
{{- end }}
{{- end }}
