{{/*
A warning that names each line with a literal secret, or nothing. It never repeats the secret. It is not an
error, because such files work, and because patterns can mistake another value for a secret.
*/}}
{{- define "oncesink.passwordWarning" -}}
{{- /* Each reference to a secret is replaced with a NUL, which the patterns do not accept in a value. */}}
{{- $key := `(password|passphrase|secret|token|authorization|api[-_]?key|jaas\.config)["']?\s*=\s*` }}
{{- $value := `("{3}[^\x00]*$|'{3}[^\x00]*$|"[^"\x00]+"|'[^'\x00]+'|[^\s"'{\[&\x00])` }}
{{- $url := `://[^\s"'/:]*:[^\s"/@\x00]+@` }}
{{- $secret := printf "(?im)%s%s|%s|BEGIN [A-Z ]*PRIVATE KEY" $key $value $url }}

{{- $places := list }}
{{- range $file, $text := include "oncesink.files" . | fromYaml }}
  {{- /* Neither an escaped reference nor one to the ConfigMap itself keeps a secret out of it. */}}
  {{- $text = replace "$${" "literal" $text }}
  {{- range $name, $_ := $.Values.files }}
    {{- $text = replace (printf "${file:/etc/oncesink/%s}" $name) "literal" $text }}
  {{- end }}
  {{- $text = regexReplaceAll `\$\{(env|file):[^}\n]*\}` $text "\x00" }}

  {{- if regexMatch $secret $text }}
    {{- $section := "" }}
    {{- range $index, $line := splitList "\n" $text }}
      {{- $section = regexFind `^\s*\[[^\]]*` $line | default $section }}

      {{- /* A mapping can have a column with a name such as "token". */}}
      {{- $isColumn := or (hasSuffix ".columns" $section) (regexMatch `^[^=]*\bcolumns\b` $line) }}
      {{- if and (not $isColumn) (regexMatch $secret $line) }}
        {{- $places = append $places (printf "%s:%d" $file (add1 $index)) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- with $places -}}
WARNING: There seems to be a password or another secret at {{ join ", " . }}.
Everyone who can read the ConfigMap {{ include "oncesink.name" $ }} can see it.
Move it to a Secret, name that in envFromSecrets, and write "${env:KEY}" in its place.
{{- end }}
{{- end }}

{{/* Helm prints no notes for a dependency or for `helm template`, so the ConfigMaps carry the warning too. */}}
{{- define "oncesink.passwordAnnotation" -}}
{{- with include "oncesink.passwordWarning" . }}
  {{- dict "oncesink/warning" . | toYaml }}
{{- end }}
{{- end }}
