# Alert rules for oncesink. docs/operations/monitoring.md explains how to respond to each alert.
# After a change, run: promtool test rules rules.test.yml
# Most rules drop the label `instance`, so that an alert continues when its partition moves to another process.
# They look back two minutes, so that a failed scrape or a restart does not reset a pending alert.
groups:
  - name: oncesink
    rules:
      - alert: OncesinkSinkDown
        expr: min by (job, sink) (last_over_time(oncesink_sink_up[2m])) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Sink {{ $labels.sink }} is not working. See /readyz for the reason."

      # If no process is running, there are no series and none of the other alerts can fire.
      - alert: OncesinkSinkGone
        expr: >
          count by (job, sink) (last_over_time(oncesink_sink_up[1d]))
          unless count by (job, sink) (oncesink_sink_up)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No process of sink {{ $labels.sink }} is reachable."

      - alert: OncesinkPartitionStopped
        expr: >
          max by (job, group, topic, partition) (
            last_over_time(oncesink_partition_state{state=~"stopped|refused"}[2m])
          ) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.topic }}/{{ $labels.partition }} needs an operator. See oncesink status."

      - alert: OncesinkBlocked
        expr: sum by (job, sink, cause) (last_over_time(oncesink_standstills{cause!="stopped"}[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Sink {{ $labels.sink }} is blocked ({{ $labels.cause }}). See /readyz for the reason."

      - alert: OncesinkLag
        expr: max by (job, group, topic) (max_over_time(oncesink_lag_seconds[2m])) > 300
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.topic }} is {{ $value | humanizeDuration }} behind."

      # The number of records that retention can delete before it reaches an unread one.
      - record: partition:oncesink_retention_margin:records
        expr: max by (job, group, topic, partition) (oncesink_stored_offset - oncesink_log_start_offset)

      # More than half of the partition is unread, and the sink reads no faster than retention deletes.
      - alert: OncesinkRetentionNear
        expr: >
          max by (job, group, topic, partition) (last_over_time(oncesink_lag_records[2m]))
            > clamp_min(last_over_time(partition:oncesink_retention_margin:records[2m]), 0)
          and delta(partition:oncesink_retention_margin:records[30m]) <= 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Retention may delete unread records of {{ $labels.topic }}/{{ $labels.partition }}."

      - alert: OncesinkDeadLetters
        expr: sum by (job, group, topic) (increase(oncesink_records_dead_lettered_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Records of {{ $labels.topic }} were saved as dead letters. See oncesink dead-letters list."

      - alert: OncesinkBadRecordsSkipped
        expr: sum by (job, group, topic) (increase(oncesink_bad_records_skipped_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Bad records of {{ $labels.topic }} were skipped. See the log for their offsets."

      - alert: OncesinkOutboxLag
        expr: max by (job, relay) (last_over_time(oncesink_relay_oldest_event_seconds[2m])) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "An event of relay {{ $labels.relay }} has been waiting for {{ $value | humanizeDuration }}."

  # These rules need `oncesink monitor`. They also fire while no process of a sink is running.
  - name: oncesink-monitor
    rules:
      - alert: OncesinkGroupNoProcess
        expr: max by (job, group) (last_over_time(oncesink_group_partition_state{state="no process"}[2m])) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Partitions of group {{ $labels.group }} have no process."

      # This rule does not need the lag in seconds, so it works without the permission to read the topics.
      - alert: OncesinkGroupLagGrowing
        expr: >
          count by (job, group, topic) (
            delta(oncesink_group_lag_records[5m]) > 0
            unless changes(oncesink_group_stored_offset[5m]) > 0
            unless ignoring (state) oncesink_group_partition_state{state="paused"}
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The lag of group {{ $labels.group }} on {{ $labels.topic }} grows, and nothing is committed."

      - alert: OncesinkGroupLag
        expr: max by (job, group, topic) (max_over_time(oncesink_group_lag_seconds[2m])) > 300
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}."

      - alert: OncesinkMonitorBlind
        expr: min by (job, side, target) (last_over_time(oncesink_monitor_up[2m])) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The monitor cannot read from {{ $labels.target }}, so the lag is unknown."

      - alert: OncesinkMonitorGone
        expr: >
          count by (job) (last_over_time(oncesink_monitor_up[1d]))
          unless count by (job) (oncesink_monitor_up)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The monitor is not reachable, so the lag is unknown."
