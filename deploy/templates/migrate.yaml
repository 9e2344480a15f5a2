{{- /* A hook runs before the release's resources are created or changed, so it needs copies of them. */}}
{{- if .Values.migrate.enabled }}
{{- $name := printf "%s-migrate" .Release.Name }}
{{- $account := ternary $name .Values.serviceAccount.name .Values.serviceAccount.create }}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- if .Values.serviceAccount.create -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  annotations:
    {{- merge (dict) $hook .Values.serviceAccount.annotations | toYaml | nindent 4 }}
automountServiceAccountToken: false
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  annotations:
    {{- toYaml $hook | nindent 4 }}
data:
  {{- include "oncesink.files" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  annotations:
    {{- toYaml $hook | nindent 4 }}
    helm.sh/hook-weight: "1"
spec:
  backoffLimit: 2
  template:
    metadata:
      labels:
        {{- merge (dict "app.kubernetes.io/name" $name) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "oncesink.pod" (dict "root" . "configMap" $name "account" $account) | nindent 6 }}
      containers:
        - name: migrate
          {{- $secrets := .Values.migrate.envFromSecrets }}
          {{- include "oncesink.container" (dict "root" . "command" "migrate" "resources" .Values.resources "moreSecrets" $secrets) | nindent 10 }}
{{- end }}
