# Alerts for oncesink; docs/reference/metrics.md says what to do about each.
# After a change: promtool test rules rules.test.yml
# Most leave out the label `instance`: a partition that moves to another process is the same trouble.
groups:
  - name: oncesink
    rules:
      - alert: OncesinkSinkDown
        expr: min by (job, sink) (oncesink_sink_up) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Sink {{ $labels.sink }} does not work. /readyz says why."

      # Without a process there is no series, and every other alert is silent.
      - alert: OncesinkSinkGone
        expr: >
          count by (job, sink) (last_over_time(oncesink_sink_up[1d]))
          unless count by (job, sink) (oncesink_sink_up)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No process of sink {{ $labels.sink }} answers."

      - alert: OncesinkPartitionStopped
        expr: max by (job, group, topic, partition) (oncesink_partition_state{state=~"stopped|refused"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.topic }}/{{ $labels.partition }} waits for a person. See oncesink status."

      - alert: OncesinkBlocked
        expr: sum by (job, sink, cause) (oncesink_standstills{cause!="stopped"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Sink {{ $labels.sink }} is held up ({{ $labels.cause }}). /readyz says why."

      - alert: OncesinkLag
        expr: max by (job, group, topic) (oncesink_lag_seconds) > 300
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.topic }} is {{ $value | humanizeDuration }} behind."

      # How many records retention can delete before it reaches one that is not stored.
      - record: partition:oncesink_retention_margin:records
        expr: max by (job, group, topic, partition) (oncesink_stored_offset - oncesink_log_start_offset)

      # More than half of what the broker keeps is unread, and the sink does not gain on retention.
      - alert: OncesinkRetentionNear
        expr: >
          max by (job, group, topic, partition) (oncesink_lag_records)
            > clamp_min(partition:oncesink_retention_margin:records, 0)
          and delta(partition:oncesink_retention_margin:records[30m]) <= 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Retention may delete unread records of {{ $labels.topic }}/{{ $labels.partition }}."

      - alert: OncesinkDeadLetters
        expr: sum by (job, group, topic) (increase(oncesink_records_dead_lettered_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Records of {{ $labels.topic }} were set aside. See oncesink dead-letters list."

      - alert: OncesinkOutboxLag
        expr: max by (job, relay) (oncesink_relay_oldest_event_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "An event of relay {{ $labels.relay }} waits for {{ $value | humanizeDuration }}."
