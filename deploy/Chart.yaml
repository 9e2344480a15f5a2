# This folder is the chart, because a chart can read only its own files and needs the rules and the dashboard.
apiVersion: v2
name: oncesink
description: Writes Kafka records to a database exactly once
type: application
version: 0.1.0
kubeVersion: ">=1.30.0-0"
