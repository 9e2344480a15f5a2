{{- /* A hook runs before the release's resources are created or changed, so it needs copies of them. */}}
{{- $jobs := list }}
{{- if .Values.migrate.enabled }}
  {{- $jobs = append $jobs (dict "command" "migrate" "moreSecrets" .Values.migrate.envFromSecrets) }}
{{- end }}
{{- /* The check must log in as the sinks do, so it does not get the secrets of the migration. */}}
{{- if (.Values.check).enabled }}
  {{- $jobs = append $jobs (dict "command" "check") }}
{{- end }}

{{- if $jobs }}
{{- /* Both Jobs use the same copies, so a cloud role has to trust only one more account. */}}
{{- $copy := printf "%s-migrate" (include "oncesink.name" .) }}
{{- $files := include "oncesink.jobFilesName" . }}
{{- $account := ternary $copy .Values.serviceAccount.name .Values.serviceAccount.create }}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- if .Values.serviceAccount.create -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "oncesink.metadata" (dict "root" . "name" $copy) | nindent 2 }}
  annotations:
    {{- merge (dict) $hook .Values.serviceAccount.annotations | toYaml | nindent 4 }}
automountServiceAccountToken: false
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "oncesink.metadata" (dict "root" . "name" $files) | nindent 2 }}
  annotations:
    {{- toYaml $hook | nindent 4 }}
data:
  {{- include "oncesink.files" . | nindent 2 }}
{{- range $index, $job := $jobs }}
{{- $name := printf "%s-%s" (include "oncesink.name" $) $job.command }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "oncesink.metadata" (dict "root" $ "name" $name) | nindent 2 }}
  annotations:
    {{- toYaml $hook | nindent 4 }}
    helm.sh/hook-weight: {{ add1 $index | quote }}
spec:
  backoffLimit: 2
  template:
    metadata:
      labels:
        {{- include "oncesink.podLabels" (dict "root" $ "name" $name) | nindent 8 }}
      annotations:
        {{- toYaml $.Values.podAnnotations | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "oncesink.pod" (dict "root" $ "files" $files "account" $account) | nindent 6 }}
      containers:
        - name: {{ $job.command }}
          {{- include "oncesink.container" (merge (dict "root" $ "resources" $.Values.resources) $job) | nindent 10 }}
{{- end }}
{{- end }}
