{{- if (.Values.podDisruptionBudget).enabled }}
{{- $name := include "oncesink.name" . -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "oncesink.metadata" (dict "root" . "name" $name) | nindent 2 }}
spec:
  maxUnavailable: {{ dig "maxUnavailable" 1 .Values.podDisruptionBudget }}
  # One failed sink makes every pod unready, which must not prevent the draining of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ quote $name }}
{{- end }}
