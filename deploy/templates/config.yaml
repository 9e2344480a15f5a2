apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ quote .Release.Name }}
data:
  {{- include "oncesink.files" . | nindent 2 }}
