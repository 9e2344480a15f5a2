# For Kubernetes 1.30 or later. Name your image and your servers, run `oncesink migrate` once, then:
#   kubectl create secret generic oncesink --from-file=db=./password
#   kubectl apply -f oncesink.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: oncesink
data:
  # Read at the start. After a change: kubectl rollout restart deployment/oncesink
  oncesink.toml: |
    [kafka]
    brokers = "kafka:9092"

    [http]
    listen = "0.0.0.0:9719"

    [sinks.orders]
    topics = ["orders"]

    [sinks.orders.target]
    kind = "postgres"
    url = "postgres://app@postgres/shop"
    password = "${file:/run/secrets/oncesink/db}"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: oncesink
spec:
  replicas: 2
  # A wrong file or a refused login ends a new pod sooner than this, which halts the rollout.
  minReadySeconds: 30
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: oncesink
  template:
    metadata:
      labels:
        app.kubernetes.io/name: oncesink
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9719"
    spec:
      # Longer than preStop, drain (20 s) and leaving the group.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: oncesink
          image: registry.example.com/oncesink:0.1.0
          args: ["--config", "/etc/oncesink/oncesink.toml", "run"]
          ports:
            - name: metrics
              containerPort: 9719
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
          # Not /readyz: that is 503 in a pod whose partitions are all stopped. A new pod can be
          # given just those, and the rollout that brings their cure would wait for ever.
          readinessProbe:
            httpGet:
              path: /healthz
              port: metrics
          lifecycle:
            # Time for a last scrape. The image has no shell, so the kubelet does the waiting.
            preStop:
              sleep:
                seconds: 15
          resources:
            requests:
              cpu: 250m
              memory: 256Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: config
              mountPath: /etc/oncesink
            # As a folder: with subPath a changed secret would not reach the pod.
            - name: secrets
              mountPath: /run/secrets/oncesink
      volumes:
        - name: config
          configMap:
            name: oncesink
        - name: secrets
          secret:
            secretName: oncesink
