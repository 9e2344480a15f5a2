{{- /* A selector is immutable, so it must stay as in the manifests that users have applied. */}}
{{- $name := include "oncesink.name" . }}
{{- $account := include "oncesink.serviceAccount" . -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "oncesink.metadata" (dict "root" . "name" $name) | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  # A new pod must stay ready for this long before an old one is stopped.
  minReadySeconds: {{ .Values.minReadySeconds }}
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ quote $name }}
  template:
    metadata:
      {{- include "oncesink.podMetadata" (dict "root" . "name" $name) | nindent 6 }}
    spec:
      # Must cover preStop, the drain option (20 s) and the time to leave the consumer group.
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- include "oncesink.pod" (dict "root" . "files" (include "oncesink.filesName" .) "account" $account) | nindent 6 }}
      containers:
        - name: oncesink
          {{- include "oncesink.container" (dict "root" . "command" "run" "resources" .Values.resources) | nindent 10 }}
          {{- include "oncesink.http" . | nindent 10 }}
          # /startedz returns 503 while any sink could not take over, which halts the rollout. Do not use
          # /readyz here, because stopped partitions could then block the rollout that fixes them.
          readinessProbe:
            httpGet:
              path: /startedz
              port: metrics
          lifecycle:
            # Leaves time for a last scrape. The image has no shell, so the kubelet does the waiting.
            preStop:
              sleep:
                seconds: 15
