apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "oncesink.metadata" (dict "root" . "name" (include "oncesink.name" .)) | nindent 2 }}
  {{- with include "oncesink.passwordAnnotation" . }}
  annotations:
    {{- nindent 4 . }}
  {{- end }}
data:
  {{- include "oncesink.files" . | nindent 2 }}
