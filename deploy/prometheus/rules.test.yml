# promtool test rules rules.test.yml
# Each alert fires here. grace.test.yml has the incidents that are too short for that.
rule_files: [rules.yml]
tests:
  - name: a sink that is down in one process, not one that starts
    interval: 1m
    input_series:
      - series: oncesink_sink_up{sink="orders",instance="a"}
        values: 0+0x10
      - series: oncesink_sink_up{sink="orders",instance="b"}
        values: 1+0x10
      - series: oncesink_sink_up{sink="starts"}
        values: 0 0 1+0x8
    alert_rule_test:
      - { alertname: OncesinkSinkDown, eval_time: 1m, exp_alerts: [] }
      - alertname: OncesinkSinkDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, sink: orders }
            exp_annotations: { summary: "Sink orders is not working. See /readyz for the reason." }

  - name: a sink without a process, not one whose process was replaced
    interval: 1m
    input_series:
      - series: oncesink_sink_up{sink="orders"}
        values: 1 1 stale
      - series: oncesink_sink_up{sink="moved",instance="a"}
        values: 1 1 stale
      - series: oncesink_sink_up{sink="moved",instance="b"}
        values: _ _ _ _ 1+0x120
    alert_rule_test:
      - { alertname: OncesinkSinkGone, eval_time: 3m, exp_alerts: [] }
      - alertname: OncesinkSinkGone
        eval_time: 2h
        exp_alerts:
          - exp_labels: { severity: critical, sink: orders }
            exp_annotations: { summary: "No process of sink orders is reachable." }

  - name: a partition that is stopped or refused, not one that a person has paused
    interval: 1m
    input_series:
      - series: oncesink_partition_state{topic="t",partition="0",state="stopped",instance="a"}
        values: 1 1 stale
      - series: oncesink_partition_state{topic="t",partition="0",state="stopped",instance="b"}
        values: _ _ 1 stale
      - series: oncesink_partition_state{topic="t",partition="1",state="refused"}
        values: 1 1 1 stale
      - series: oncesink_partition_state{topic="t",partition="2",state="paused"}
        values: 1+0x4
      - series: oncesink_partition_state{topic="t",partition="3",state="running"}
        values: 1+0x4
    alert_rule_test:
      - alertname: OncesinkPartitionStopped
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, topic: t, partition: "0" }
            exp_annotations: { summary: "t/0 needs an operator. See oncesink status." }
          - exp_labels: { severity: critical, topic: t, partition: "1" }
            exp_annotations: { summary: "t/1 needs an operator. See oncesink status." }
      - { alertname: OncesinkPartitionStopped, eval_time: 5m, exp_alerts: [] }

  - name: what is blocked for long, not what passes
    interval: 1m
    input_series:
      - series: oncesink_standstills{sink="orders",cause="table"}
        values: 2+0x10
      - series: oncesink_standstills{sink="orders",cause="database"}
        values: 1 1 1 0+0x7
      - series: oncesink_standstills{sink="orders",cause="stopped"}
        values: 1+0x10
    alert_rule_test:
      - { alertname: OncesinkBlocked, eval_time: 2m, exp_alerts: [] }
      - alertname: OncesinkBlocked
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, sink: orders, cause: table }
            exp_annotations: { summary: "Sink orders is blocked (table). See /readyz for the reason." }

  - name: lag of one partition, not a burst
    interval: 1m
    input_series:
      - series: oncesink_lag_seconds{topic="t",partition="0"}
        values: 0+60x20
      - series: oncesink_lag_seconds{topic="t",partition="1"}
        values: 0+0x20
      - series: oncesink_lag_seconds{topic="burst",partition="0"}
        values: 900 600 400 0+0x17
    alert_rule_test:
      - { alertname: OncesinkLag, eval_time: 2m, exp_alerts: [] }
      - alertname: OncesinkLag
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, topic: t }
            exp_annotations: { summary: "t is 20m 0s behind." }

  - name: gaps in a series do not reset its alert
    interval: 1m
    input_series:
      - series: oncesink_lag_seconds{group="g",topic="t",partition="0"}
        values: 3600+0x6 stale 3600+0x6 0 3600+0x6
      - series: oncesink_group_lag_seconds{group="g",topic="t",partition="0"}
        values: 3600+0x6 stale 3600+0x6 stale 3600+0x6
      - series: oncesink_sink_up{sink="orders"}
        values: 0 0 0 stale 0 0 0 stale 0 0 0
    alert_rule_test:
      - alertname: OncesinkLag
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, group: g, topic: t }
            exp_annotations: { summary: "t is 1h 0m 0s behind." }
      - alertname: OncesinkGroupLag
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, group: g, topic: t }
            exp_annotations: { summary: "Group g is 1h 0m 0s behind on t." }
      - alertname: OncesinkSinkDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, sink: orders }
            exp_annotations: { summary: "Sink orders is not working. See /readyz for the reason." }

  - name: retention is told before it reaches unread records
    interval: 1m
    input_series:
      # Reached in minute 100.
      - series: oncesink_log_start_offset{topic="stands",partition="0"}
        values: 0+10x90
      - series: oncesink_stored_offset{topic="stands",partition="0"}
        values: 1000+0x90
      - series: oncesink_lag_records{topic="stands",partition="0"}
        values: 0+10x90
      # Reads half as fast as is written. Reached in minute 150.
      - series: oncesink_log_start_offset{topic="slow",partition="0"}
        values: 0+10x90
      - series: oncesink_stored_offset{topic="slow",partition="0"}
        values: 750+5x90
      - series: oncesink_lag_records{topic="slow",partition="0"}
        values: 250+5x90
      # Most is unread, and it gains.
      - series: oncesink_log_start_offset{topic="backlog",partition="0"}
        values: 0+10x90
      - series: oncesink_stored_offset{topic="backlog",partition="0"}
        values: 0+20x90
      - series: oncesink_lag_records{topic="backlog",partition="0"}
        values: 9000-10x90
      # Keeps up, while a large segment is deleted.
      - series: oncesink_log_start_offset{topic="well",partition="0"}
        values: 0+0x44 900+0x45
      - series: oncesink_stored_offset{topic="well",partition="0"}
        values: 1000+10x90
      - series: oncesink_lag_records{topic="well",partition="0"}
        values: 5+0x90
      # All was read, and then deleted.
      - series: oncesink_log_start_offset{topic="empty",partition="0"}
        values: 50+0x90
      - series: oncesink_stored_offset{topic="empty",partition="0"}
        values: 50+0x90
      - series: oncesink_lag_records{topic="empty",partition="0"}
        values: 0+0x90
    alert_rule_test:
      - { alertname: OncesinkRetentionNear, eval_time: 55m, exp_alerts: [] }
      - alertname: OncesinkRetentionNear
        eval_time: 65m
        exp_alerts:
          - exp_labels: { severity: critical, topic: stands, partition: "0" }
            exp_annotations: { summary: "Retention may delete unread records of stands/0." }
          - exp_labels: { severity: critical, topic: slow, partition: "0" }
            exp_annotations: { summary: "Retention may delete unread records of slow/0." }

  - name: a dead letter of the first batch
    interval: 1m
    input_series:
      - series: oncesink_records_dead_lettered_total{topic="t",reason="unique"}
        values: 0 1+0x30
      - series: oncesink_records_dead_lettered_total{topic="clean",reason="unique"}
        values: 0+0x30
    alert_rule_test:
      - alertname: OncesinkDeadLetters
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, topic: t }
            exp_annotations: { summary: "Records of t were saved as dead letters. See oncesink dead-letters list." }
      - { alertname: OncesinkDeadLetters, eval_time: 20m, exp_alerts: [] }

  - name: a skipped bad record, but not a filtered one
    interval: 1m
    input_series:
      - series: oncesink_bad_records_skipped_total{topic="t"}
        values: 0 1+0x30
      - series: oncesink_records_skipped_total{topic="filtered"}
        values: 0+5x30
    alert_rule_test:
      - alertname: OncesinkBadRecordsSkipped
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, topic: t }
            exp_annotations: { summary: "Bad records of t were skipped. See the log for their offsets." }
      - { alertname: OncesinkBadRecordsSkipped, eval_time: 20m, exp_alerts: [] }

  - name: an event that waits in an outbox
    interval: 1m
    input_series:
      - series: oncesink_relay_oldest_event_seconds{relay="shop"}
        values: 0+60x15
      - series: oncesink_relay_oldest_event_seconds{relay="busy"}
        values: 1+0x15
    alert_rule_test:
      - { alertname: OncesinkOutboxLag, eval_time: 7m, exp_alerts: [] }
      - alertname: OncesinkOutboxLag
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, relay: shop }
            exp_annotations: { summary: "An event of relay shop has been waiting for 15m 0s." }

  - name: the monitor sees a sink that was killed after two minutes, but not one that is idle, busy or paused
    interval: 1m
    input_series:
      - series: oncesink_group_partition_state{group="killed",topic="t",partition="0",state="running"}
        values: 1 1 1 stale
      - series: oncesink_group_partition_state{group="killed",topic="t",partition="0",state="no process"}
        values: _ _ _ 1+0x20
      - series: oncesink_group_stored_offset{group="killed",topic="t",partition="0"}
        values: 0 100 200+0x20
      - series: oncesink_group_lag_records{group="killed",topic="t",partition="0"}
        values: 0 0 0+100x20
      - series: oncesink_group_lag_seconds{group="killed",topic="t",partition="0"}
        values: 0 0 0+60x20
      - series: oncesink_group_stored_offset{group="idle",topic="t",partition="0"}
        values: 7+0x22
      - series: oncesink_group_lag_records{group="idle",topic="t",partition="0"}
        values: 1+0x22
      - series: oncesink_group_stored_offset{group="busy",topic="t",partition="0"}
        values: 0+100x22
      - series: oncesink_group_lag_records{group="busy",topic="t",partition="0"}
        values: 0+1x22
      - series: oncesink_group_partition_state{group="paused",topic="t",partition="0",state="paused"}
        values: 1+0x22
      - series: oncesink_group_stored_offset{group="paused",topic="t",partition="0"}
        values: 7+0x22
      - series: oncesink_group_lag_records{group="paused",topic="t",partition="0"}
        values: 0+100x22
    alert_rule_test:
      - { alertname: OncesinkGroupNoProcess, eval_time: 5m, exp_alerts: [] }
      - { alertname: OncesinkGroupLagGrowing, eval_time: 5m, exp_alerts: [] }
      - { alertname: OncesinkGroupLag, eval_time: 12m, exp_alerts: [] }
      - alertname: OncesinkGroupNoProcess
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: critical, group: killed }
            exp_annotations: { summary: "Partitions of group killed have no process." }
      - alertname: OncesinkGroupLagGrowing
        eval_time: 13m
        exp_alerts:
          - exp_labels: { severity: critical, group: killed, topic: t }
            exp_annotations: { summary: "The lag of group killed on t grows, and nothing is committed." }
      - alertname: OncesinkGroupLag
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, group: killed, topic: t }
            exp_annotations: { summary: "Group killed is 18m 0s behind on t." }

  - name: a monitor that cannot reach the database, and is then stopped
    interval: 1m
    input_series:
      - series: oncesink_monitor_up{side="database",target="postgres://db/shop"}
        values: 0+0x10 stale
      - series: oncesink_monitor_up{side="kafka",target="kafka:9092"}
        values: 0 0 1+0x8 stale
    alert_rule_test:
      - alertname: OncesinkMonitorBlind
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, side: database, target: "postgres://db/shop" }
            exp_annotations: { summary: "The monitor cannot read from postgres://db/shop, so the lag is unknown." }
      - { alertname: OncesinkMonitorGone, eval_time: 12m, exp_alerts: [] }
      - alertname: OncesinkMonitorGone
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "The monitor is not reachable, so the lag is unknown." }

  - name: the exporter warns of retention while the sink is down
    interval: 15s
    input_series:
      - series: oncesink_group_stored_offset{job="monitor",topic="t",partition="0"}
        values: 100+0x120
      - series: oncesink_group_log_start_offset{job="monitor",topic="t",partition="0"}
        values: 50+0x120
      - series: oncesink_group_lag_records{job="monitor",topic="t",partition="0"}
        values: 900+0x120
    alert_rule_test:
      - alertname: OncesinkRetentionNear
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: critical, job: monitor, topic: t, partition: "0" }
            exp_annotations: { summary: "Retention may delete unread records of t/0." }

  - name: a sink and the exporter raise one retention alert together
    interval: 15s
    input_series:
      - series: oncesink_group_stored_offset{job="monitor",topic="t",partition="0"}
        values: 100+0x120
      - series: oncesink_group_log_start_offset{job="monitor",topic="t",partition="0"}
        values: 50+0x120
      - series: oncesink_group_lag_records{job="monitor",topic="t",partition="0"}
        values: 900+0x120
      - series: oncesink_stored_offset{job="sink",topic="t",partition="0"}
        values: 100+0x120
      - series: oncesink_log_start_offset{job="sink",topic="t",partition="0"}
        values: 50+0x120
      - series: oncesink_lag_records{job="sink",topic="t",partition="0"}
        values: 900+0x120
    alert_rule_test:
      - alertname: OncesinkRetentionNear
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: critical, job: sink, topic: t, partition: "0" }
            exp_annotations: { summary: "Retention may delete unread records of t/0." }

  - name: a rebalance does not end
    interval: 15s
    input_series:
      - series: oncesink_group_partition_state{group="g",state="rebalancing"}
        values: 1+0x60
    alert_rule_test:
      - alertname: OncesinkGroupNoReader
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, group: g }
            exp_annotations: { summary: "Partitions of group g have a process, but are not read. See oncesink status." }

  - name: open transactions stall two topics in turn, which raises no alert
    interval: 1m
    input_series:
      - series: oncesink_group_partition_state{group="g",topic="a",state="stalled"}
        values: 1 1 stale 1 1 stale 1 1 stale 1 1 stale 1 1 stale
      - series: oncesink_group_partition_state{group="g",topic="a",state="running"}
        values: stale _ 1 stale _ 1 stale _ 1 stale _ 1 stale _ 1
      - series: oncesink_group_partition_state{group="g",topic="b",state="stalled"}
        values: stale 1 1 stale 1 1 stale 1 1 stale 1 1 stale 1 1
      - series: oncesink_group_partition_state{group="g",topic="b",state="running"}
        values: 1 stale _ 1 stale _ 1 stale _ 1 stale _ 1 stale _
    alert_rule_test:
      - { alertname: OncesinkGroupNoReader, eval_time: 14m, exp_alerts: [] }

  - name: a failed scrape of one process does not reset the alert for a partition without a leader
    interval: 15s
    input_series:
      - series: oncesink_standstills{sink="s",cause="leader",instance="a"}
        values: 1+0x7 stale 1+0x20
      - series: up{instance="a"}
        values: 1+0x7 0 1+0x20
      - series: oncesink_standstills{sink="s",cause="leader",instance="b"}
        values: 0+0x30
    alert_rule_test:
      - alertname: OncesinkBlocked
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, sink: s, cause: leader }
            exp_annotations: { summary: "Sink s is blocked (leader). See /readyz for the reason." }

  - name: a group that could not be described once still has no process
    interval: 15s
    input_series:
      - series: oncesink_group_partition_state{group="g",state="no process"}
        values: 1+0x7 stale 1+0x20
      - series: oncesink_group_partition_state{group="g",state="unknown"}
        values: _x8 1 stale
    alert_rule_test:
      - alertname: OncesinkGroupNoProcess
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, group: g }
            exp_annotations: { summary: "Partitions of group g have no process." }
