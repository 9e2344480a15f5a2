{{/*
The name from which all object names and selectors are derived. By default it is that of the release, also in
a dependency, because any other name would replace the objects of installed releases.
*/}}
{{- define "oncesink.name" -}}
{{- $name := .Release.Name }}
{{- with .Values.nameOverride }}
  {{- $name = printf "%s-%s" $name . }}
{{- end }}
{{- .Values.fullnameOverride | default $name }}
{{- end }}

{{/* Users name their own Secrets after the release or a Job, so the chart's have a suffix. */}}
{{- define "oncesink.filesName" -}}
{{ include "oncesink.name" . }}-files
{{- end }}

{{- define "oncesink.jobFilesName" -}}
{{ include "oncesink.name" . }}-job-files
{{- end }}

{{- define "oncesink.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary (include "oncesink.name" .) "" .Values.serviceAccount.create) }}
{{- end }}

{{/* The name and the labels of an object. It takes root, name, and optionally more labels. */}}
{{- define "oncesink.metadata" -}}
{{- $root := .root }}
{{- $standard := dict
  "app.kubernetes.io/name" .name
  "app.kubernetes.io/instance" $root.Release.Name
  "app.kubernetes.io/managed-by" $root.Release.Service
  "helm.sh/chart" (printf "oncesink-%s" $root.Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_.")
-}}
name: {{ quote .name }}
labels:
  {{- mergeOverwrite $standard ($root.Values.commonLabels | default dict) (.labels | default dict) | toYaml | nindent 2 }}
{{- end }}

{{/*
The labels of a pod. It takes root and name. The other standard labels are left out, because they would replace
the pods with each version of the chart, and could match the selectors of a parent chart.
*/}}
{{- define "oncesink.podLabels" -}}
{{- $values := .root.Values }}
{{- $selector := dict "app.kubernetes.io/name" .name }}
{{- mergeOverwrite (dict) ($values.commonLabels | default dict) $values.podLabels $selector | toYaml }}
{{- end }}
