# Alert rules for oncesink. docs/operations/monitoring.md explains how to respond to each alert.
# After a change, run: promtool test rules rules.test.yml grace.test.yml shared.test.yml
# Every rule keeps `cluster` and `namespace`, so that a healthy deployment cannot hide a broken one.
# Most rules drop the label `instance`, so that an alert continues when its partition moves to another process.
# They look back two minutes, so that a failed scrape or a restart does not reset a pending alert.
# An old value must not outlast a recovery, or it would shorten the grace period. It therefore gives way to a
# partition's new state, and to the remaining processes once its own has no series `up` any more.
groups:
  - name: oncesink
    rules:
      - alert: OncesinkSinkDown
        expr: >
          (
            min by (cluster, namespace, job, sink) (
              oncesink_sink_up
              or (last_over_time(oncesink_sink_up[2m]) and on (cluster, namespace, job, instance) up)
            )
            or min by (cluster, namespace, job, sink) (last_over_time(oncesink_sink_up[2m]))
          ) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Sink {{ $labels.sink }} is not working. See /readyz for the reason."

      # If no process is running, there are no series and none of the other alerts can fire.
      - alert: OncesinkSinkGone
        expr: >
          count by (cluster, namespace, job, sink) (last_over_time(oncesink_sink_up[1d]))
          unless count by (cluster, namespace, job, sink) (oncesink_sink_up)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No process of sink {{ $labels.sink }} is reachable."

      - alert: OncesinkPartitionStopped
        expr: >
          max by (cluster, namespace, job, group, topic, partition) (
            oncesink_partition_state{state=~"stopped|refused"}
            or (
              last_over_time(oncesink_partition_state{state=~"stopped|refused"}[2m])
              unless on (cluster, namespace, job, group, topic, partition)
              oncesink_partition_state{state!~"stopped|refused|claiming"}
            )
          ) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.topic }}/{{ $labels.partition }} needs an operator. See oncesink status."

      - alert: OncesinkBlocked
        expr: >
          (
            sum by (cluster, namespace, job, sink, cause) (
              oncesink_standstills{cause!="stopped"}
              or (
                last_over_time(oncesink_standstills{cause!="stopped"}[2m])
                and on (cluster, namespace, job, instance) up
              )
            )
            or sum by (cluster, namespace, job, sink, cause) (
              last_over_time(oncesink_standstills{cause!="stopped"}[2m])
            )
          ) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Sink {{ $labels.sink }} is blocked ({{ $labels.cause }}). See /readyz for the reason."

      # A new process reports too low an age at first, so an old one counts unless the backlog has halved.
      - alert: OncesinkLag
        expr: >
          max by (cluster, namespace, job, group, topic) (
            oncesink_lag_seconds > 300
            or (
              max_over_time(oncesink_lag_seconds[2m]) > 300
              unless on (cluster, namespace, job, group, topic, partition) (
                max by (cluster, namespace, job, group, topic, partition) (oncesink_lag_records)
                <= max by (cluster, namespace, job, group, topic, partition) (
                  max_over_time(oncesink_lag_records[2m])
                ) / 2
              )
            )
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.topic }} is {{ $value | humanizeDuration }} behind."

      # The number of records that retention can delete before it reaches an unread one.
      - record: partition:oncesink_retention_margin:records
        expr: >
          max by (cluster, namespace, job, group, topic, partition) (
            oncesink_stored_offset - oncesink_log_start_offset
            or oncesink_group_stored_offset - oncesink_group_log_start_offset
          )

      # More than half of the partition is unread, and the sink reads no faster than retention deletes.
      # The lag exporter's values count for the partitions that no sink reports.
      - alert: OncesinkRetentionNear
        expr: >
          max by (cluster, namespace, job, group, topic, partition) (
            oncesink_lag_records
            or on (cluster, namespace, job, group, topic, partition) last_over_time(oncesink_lag_records[2m])
            or on (cluster, namespace, group, topic, partition) last_over_time(oncesink_group_lag_records[2m])
          ) > clamp_min(last_over_time(partition:oncesink_retention_margin:records[2m]), 0)
          and delta(partition:oncesink_retention_margin:records[30m]) <= 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Retention may delete unread records of {{ $labels.topic }}/{{ $labels.partition }}."

      - alert: OncesinkDeadLetters
        expr: >
          sum by (cluster, namespace, job, group, topic) (
            increase(oncesink_records_dead_lettered_total[15m])
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: "Records of {{ $labels.topic }} were saved as dead letters. See oncesink dead-letters list."

      - alert: OncesinkBadRecordsSkipped
        expr: >
          sum by (cluster, namespace, job, group, topic) (
            increase(oncesink_bad_records_skipped_total[15m])
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: "Bad records of {{ $labels.topic }} were skipped. See the log for their offsets."

      - alert: OncesinkOutboxLag
        expr: >
          (
            max by (cluster, namespace, job, relay) (
              oncesink_relay_oldest_event_seconds
              or (
                last_over_time(oncesink_relay_oldest_event_seconds[2m])
                and on (cluster, namespace, job, instance) up
              )
            )
            or max by (cluster, namespace, job, relay) (
              last_over_time(oncesink_relay_oldest_event_seconds[2m])
            )
          ) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "An event of relay {{ $labels.relay }} has been waiting for {{ $value | humanizeDuration }}."

  # These rules need `oncesink monitor`. They also fire while no process of a sink is running.
  - name: oncesink-monitor
    rules:
      - alert: OncesinkGroupNoProcess
        expr: >
          max by (cluster, namespace, job, group) (
            last_over_time(oncesink_group_partition_state{state="no process"}[2m])
            unless on (cluster, namespace, job, group, topic, partition)
            oncesink_group_partition_state{state!~"no process|unknown|rebalancing|claiming"}
          ) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Partitions of group {{ $labels.group }} have no process."

      # The state `stalled` is left to the lag alerts. Open transactions stall healthy partitions briefly, and
      # such stalls of different partitions would add up to the grace period.
      - alert: OncesinkGroupNoReader
        expr: >
          max by (cluster, namespace, job, group) (
            last_over_time(oncesink_group_partition_state{state=~"rebalancing|claiming"}[2m])
            unless on (cluster, namespace, job, group, topic, partition)
            oncesink_group_partition_state{state!~"rebalancing|claiming|unknown"}
          ) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Partitions of group {{ $labels.group }} have a process, but are not read. See oncesink status."

      # This rule does not need the lag in seconds, so it works without the permission to read the topics.
      - alert: OncesinkGroupLagGrowing
        expr: >
          count by (cluster, namespace, job, group, topic) (
            delta(oncesink_group_lag_records[5m]) > 0
            unless changes(oncesink_group_stored_offset[5m]) > 0
            unless ignoring (state) oncesink_group_partition_state{state="paused"}
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The lag of group {{ $labels.group }} on {{ $labels.topic }} grows, and nothing is committed."

      - alert: OncesinkGroupLag
        expr: >
          max by (cluster, namespace, job, group, topic) (
            oncesink_group_lag_seconds
            or on (cluster, namespace, job, group, topic, partition)
            last_over_time(oncesink_group_lag_seconds[2m])
          ) > 300
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}."

      - alert: OncesinkMonitorBlind
        expr: >
          (
            min by (cluster, namespace, job, side, target) (
              oncesink_monitor_up
              or (last_over_time(oncesink_monitor_up[2m]) and on (cluster, namespace, job, instance) up)
            )
            or min by (cluster, namespace, job, side, target) (last_over_time(oncesink_monitor_up[2m]))
          ) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The monitor cannot read from {{ $labels.target }}, so the lag is unknown."

      - alert: OncesinkMonitorGone
        expr: >
          count by (cluster, namespace, job) (last_over_time(oncesink_monitor_up[1d]))
          unless count by (cluster, namespace, job) (oncesink_monitor_up)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The monitor is not reachable, so the lag is unknown."
