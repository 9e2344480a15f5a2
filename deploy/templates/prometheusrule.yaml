{{- if .Values.prometheusRule.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "oncesink.metadata" (dict "root" . "name" (include "oncesink.name" .) "labels" .Values.prometheusRule.labels) | nindent 2 }}
spec:
  {{- .Files.Get "prometheus/rules.yml" | nindent 2 }}
{{- end }}
