{{- if .Values.monitor.enabled }}
{{- $name := printf "%s-monitor" (include "oncesink.name" .) }}
{{- $account := include "oncesink.serviceAccount" . -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "oncesink.metadata" (dict "root" . "name" $name) | nindent 2 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ quote $name }}
  template:
    metadata:
      {{- include "oncesink.podMetadata" (dict "root" . "name" $name) | nindent 6 }}
    spec:
      {{- include "oncesink.pod" (dict "root" . "files" (include "oncesink.filesName" .) "account" $account) | nindent 6 }}
      containers:
        - name: monitor
          {{- include "oncesink.container" (dict "root" . "command" "monitor" "resources" .Values.monitor.resources) | nindent 10 }}
          {{- include "oncesink.http" . | nindent 10 }}
{{- end }}
