{{/*
`helm upgrade --reuse-values` keeps the defaults of the installed chart. Every template must therefore work
without the values that an earlier chart lacked.
*/}}

{{/*
The entries of the Secret with the files. They never pass through tpl, so braces in them stay text. They are
encoded, because an upgrade does not delete an entry that was removed from stringData.
*/}}
{{- define "oncesink.files" -}}
{{- if not .Values.config }}
  {{- fail "config is empty. Add a configuration file with --set-file config.NAME=FILE.toml" }}
{{- end }}
{{- $files := deepCopy .Values.files }}
{{- range $name, $text := .Values.config }}
  {{- $file := printf "%s.toml" (trimSuffix ".toml" $name) }}
  {{- if regexMatch "^[^=#\n]+[.]toml$" $text }}
    {{- fail (printf "config.%s is a path, and not the text of a file. Use --set-file config.%s=%s" $name $name $text) }}
  {{- end }}
  {{- if hasKey $files $file }}
    {{- fail (printf "config.%s: there is another file named %s. Rename one of them" $name $file) }}
  {{- end }}
  {{- $_ := set $files $file $text }}
{{- end }}
{{- range $file, $text := $files }}
  {{- $_ := set $files $file (b64enc $text) }}
{{- end }}
{{- toYaml $files }}
{{- end }}

{{/* The image of a container. The value is either a complete reference or its parts. */}}
{{- define "oncesink.image" -}}
{{- $image := .Values.image }}
{{- if not $image }}
  {{- fail "image is empty. Name your image with --set image=REGISTRY/oncesink:TAG, or set image.repository and image.tag" }}
{{- else if kindIs "string" $image -}}
image: {{ quote $image }}
{{- else }}
  {{- $reference := required "image.repository is empty. Set it to REGISTRY/oncesink" $image.repository }}
  {{- if regexMatch "[:@][^/]*$" $reference }}
    {{- fail "image.repository ends with a tag or a digest. Move that to image.tag or image.digest" }}
  {{- end }}
  {{- if not (or $image.tag $image.digest) }}
    {{- fail "image.tag is empty. Set it or image.digest to the version that you have pushed" }}
  {{- end }}

  {{- $reference = list $reference $image.tag | compact | join ":" -}}
image: {{ list $reference $image.digest | compact | join "@" | quote }}
  {{- with $image.pullPolicy }}
imagePullPolicy: {{ . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The metadata of a Deployment's pods. It takes root and name. */}}
{{- define "oncesink.podMetadata" -}}
{{- $values := .root.Values }}
{{- $annotations := dict "checksum/config" (include "oncesink.files" .root | sha256sum) }}
{{- if not $values.podMonitor.enabled }}
  {{- $_ := merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "9719") }}
{{- end -}}
labels:
  {{- include "oncesink.podLabels" . | nindent 2 }}
annotations:
  {{- mergeOverwrite $annotations $values.podAnnotations | toYaml | nindent 2 }}
{{- end }}

{{/* What the specs of all pods share. It takes root, account, and the name of the Secret in files. */}}
{{- define "oncesink.pod" -}}
{{- $values := .root.Values -}}
securityContext:
  {{- toYaml $values.podSecurityContext | nindent 2 }}
{{- with .account }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with $values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick $values "nodeSelector" "tolerations" "affinity" "initContainers" }}
{{- with $value }}
{{ $key }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
volumes:
  - name: config
    secret:
      secretName: {{ quote .files }}
  {{- range $index, $name := $values.secrets }}
  - name: secrets{{ with $index }}-{{ . }}{{ end }}
    secret:
      secretName: {{ quote $name }}
  {{- end }}
  - name: tmp
    emptyDir: {}
  {{- with $values.extraVolumes }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* What all containers share. It takes root, command, resources, and optionally moreSecrets. */}}
{{- define "oncesink.container" -}}
{{- $values := .root.Values -}}
{{ include "oncesink.image" .root }}
args: ["--config", "/etc/oncesink", {{ quote .command }}]
env:
  - name: ONCESINK_HTTP__LISTEN
    value: "0.0.0.0:9719"
  {{- with $values.env }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with concat $values.envFromSecrets (.moreSecrets | default list) }}
envFrom:
  {{- range . }}
  - secretRef:
      name: {{ quote . }}
  {{- end }}
{{- end }}
resources:
  {{- toYaml .resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: ["ALL"]
volumeMounts:
  - name: config
    mountPath: /etc/oncesink
  {{- range $index, $name := $values.secrets }}
  # With subPath, a rotated secret would not reach the pod.
  - name: secrets{{ with $index }}-{{ . }}{{ end }}
    mountPath: /run/secrets/{{ $name }}
  {{- end }}
  # Without a writable /tmp, `oncesink verify` keeps all rows in memory.
  - name: tmp
    mountPath: /tmp
  {{- with $values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{- define "oncesink.http" -}}
ports:
  - name: metrics
    containerPort: 9719
livenessProbe:
  httpGet:
    path: /healthz
    port: metrics
{{- end }}
