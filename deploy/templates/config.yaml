apiVersion: v1
kind: Secret
metadata:
  {{- include "oncesink.metadata" (dict "root" . "name" (include "oncesink.filesName" .)) | nindent 2 }}
data:
  {{- include "oncesink.files" . | nindent 2 }}
