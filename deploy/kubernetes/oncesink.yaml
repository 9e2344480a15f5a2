# Requires Kubernetes 1.30 or later. Fill in your image and servers, run `oncesink migrate` once, then run:
#   kubectl create secret generic oncesink --from-file=db=./password
#   kubectl apply -f oncesink.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: oncesink
data:
  # This file is read only at startup. After a change, run: kubectl rollout restart deployment/oncesink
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
  # An invalid configuration or password ends a new pod within this time, which halts the rollout.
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
      # Must cover preStop, the drain option (20 s) and the time to leave the consumer group.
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
          # Do not use /readyz here. It returns 503 if all partitions of a pod are stopped, so stopped
          # partitions could block the rollout that fixes them.
          readinessProbe:
            httpGet:
              path: /healthz
              port: metrics
          lifecycle:
            # Leaves time for a last scrape. The image has no shell, so the kubelet does the waiting.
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
            # Mount the whole directory. With subPath, a rotated secret would not reach the pod.
            - name: secrets
              mountPath: /run/secrets/oncesink
            # Without a writable /tmp, `oncesink verify` keeps all rows in memory.
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: config
          configMap:
            name: oncesink
        - name: secrets
          secret:
            secretName: oncesink
        - name: tmp
          emptyDir: {}
