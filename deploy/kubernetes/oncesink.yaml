# Generated from the Helm chart by scripts/manifest. Requires Kubernetes 1.30 or later.
# Fill in your image and servers in a copy, run `oncesink migrate` once, then run:
#   kubectl create secret generic oncesink --from-file=db=./password
#   kubectl apply -f oncesink.yaml
# The configuration is read only at startup. After a change, run:
#   kubectl rollout restart deployment/oncesink deployment/oncesink-monitor
---
apiVersion: v1
kind: Secret
metadata:
  name: "oncesink-files"
  labels:
    app.kubernetes.io/name: oncesink-files
stringData:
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
  name: "oncesink"
  labels:
    app.kubernetes.io/name: oncesink
spec:
  replicas: 2
  # A new pod must stay ready for this long before an old one is stopped.
  minReadySeconds: 30
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: "oncesink"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: oncesink
      annotations:
        prometheus.io/port: "9719"
        prometheus.io/scrape: "true"
    spec:
      # Must cover preStop, the drain option (20 s) and the time to leave the consumer group.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      volumes:
        - name: config
          secret:
            secretName: "oncesink-files"
        - name: secrets
          secret:
            secretName: "oncesink"
        - name: tmp
          emptyDir: {}
      containers:
        - name: oncesink
          image: "registry.example.com/oncesink:0.1.0"
          args: ["--config", "/etc/oncesink", "run"]
          env:
            - name: ONCESINK_HTTP__LISTEN
              value: "0.0.0.0:9719"
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 250m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: config
              mountPath: /etc/oncesink
            # With subPath, a rotated secret would not reach the pod.
            - name: secrets
              mountPath: /run/secrets/oncesink
            # Without a writable /tmp, `oncesink verify` keeps all rows in memory.
            - name: tmp
              mountPath: /tmp
          ports:
            - name: metrics
              containerPort: 9719
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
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

---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "oncesink-monitor"
  labels:
    app.kubernetes.io/name: oncesink-monitor
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: "oncesink-monitor"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: oncesink-monitor
      annotations:
        prometheus.io/port: "9719"
        prometheus.io/scrape: "true"
    spec:
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      volumes:
        - name: config
          secret:
            secretName: "oncesink-files"
        - name: secrets
          secret:
            secretName: "oncesink"
        - name: tmp
          emptyDir: {}
      containers:
        - name: monitor
          image: "registry.example.com/oncesink:0.1.0"
          args: ["--config", "/etc/oncesink", "monitor"]
          env:
            - name: ONCESINK_HTTP__LISTEN
              value: "0.0.0.0:9719"
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: config
              mountPath: /etc/oncesink
            # With subPath, a rotated secret would not reach the pod.
            - name: secrets
              mountPath: /run/secrets/oncesink
            # Without a writable /tmp, `oncesink verify` keeps all rows in memory.
            - name: tmp
              mountPath: /tmp
          ports:
            - name: metrics
              containerPort: 9719
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
