{{- /* Rejects the mistakes that the schema cannot detect. This file renders no object. */}}
{{- $name := include "oncesink.name" . }}

{{- if and (hasKey .Values "enabled") (not .Values.enabled) }}
  {{- fail (printf "enabled is false, but only a parent chart can leave this chart out. Add \"condition: %s.enabled\" to the dependency in its Chart.yaml" .Chart.Name) }}
{{- end }}

{{- /* A label has at most 63 characters, and the longest suffixes are "-dashboard" and "-job-files". */}}
{{- if gt (len $name) 53 }}
  {{- fail (printf "the name %s has more than 53 characters. Set a shorter nameOverride or fullnameOverride" $name) }}
{{- end }}

{{- /* The aliases of a dependency share only .Release, so each of them records its name there. */}}
{{- $key := printf "oncesink/%s" $name }}
{{- $owner := get .Release $key | default .Template.BasePath }}
{{- if ne $owner .Template.BasePath }}
  {{- fail (printf "the dependencies %s and %s both name their objects %s. Set nameOverride in the one that is not installed yet" .Chart.Name (dir $owner | base) $name) }}
{{- end }}
{{- $_ := set .Release $key $owner }}

{{- /* A hook would delete a Secret of the same name. */}}
{{- $own := list (include "oncesink.filesName" .) (include "oncesink.jobFilesName" .) }}
{{- range concat .Values.secrets .Values.envFromSecrets .Values.migrate.envFromSecrets }}
  {{- if has . $own }}
    {{- fail (printf "the chart needs the name %s for a Secret of its own. Give yours another name" .) }}
  {{- end }}
{{- end }}
