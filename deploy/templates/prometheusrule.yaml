{{- if .Values.prometheusRule.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote .Release.Name }}
  labels:
    {{- toYaml .Values.prometheusRule.labels | nindent 4 }}
spec:
  {{- .Files.Get "prometheus/rules.yml" | nindent 2 }}
{{- end }}
