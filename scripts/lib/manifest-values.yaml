# The values from which scripts/manifest generates the plain manifest.
image: registry.example.com/oncesink:0.1.0
secrets: [oncesink]
# Existing deployments may rely on the pull secrets or the cloud role of the default account.
serviceAccount:
  create: false
config:
  oncesink: |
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
