# promtool test rules shared.test.yml
# In each test, production has an incident. It has a healthy twin in another namespace, and one in another
# cluster. The alert must fire for production alone, even if one of its scrapes fails.
rule_files: [rules.yml]
tests:
  - name: a sink is down
    interval: 1m
    input_series:
      - series: oncesink_sink_up{cluster="east",namespace="production"}
        values: 0+0x3 stale 0+0x15
      - series: oncesink_sink_up{cluster="east",namespace="staging"}
        values: 1+0x20
      - series: oncesink_sink_up{cluster="west",namespace="production"}
        values: 1+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkSinkDown"})
        eval_time: 6m
        exp_samples: &production
          - { labels: '{cluster="east",namespace="production",alertstate="firing"}', value: 1 }

  - name: a sink is unreachable
    interval: 1m
    input_series:
      - series: oncesink_sink_up{cluster="east",namespace="production"}
        values: 1 stale
      - series: oncesink_sink_up{cluster="east",namespace="staging"}
        values: 1+0x20
      - series: oncesink_sink_up{cluster="west",namespace="production"}
        values: 1+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkSinkGone"})
        eval_time: 7m
        exp_samples: *production

  - name: a partition is stopped
    interval: 1m
    input_series:
      - series: oncesink_partition_state{cluster="east",namespace="production",state="stopped"}
        values: 1+0x3 stale 1+0x15
      - series: oncesink_partition_state{cluster="east",namespace="staging",state="running"}
        values: 1+0x20
      - series: oncesink_partition_state{cluster="west",namespace="production",state="running"}
        values: 1+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkPartitionStopped"})
        eval_time: 4m
        exp_samples: *production

  - name: a sink is blocked
    interval: 1m
    input_series:
      - series: oncesink_standstills{cluster="east",namespace="production"}
        values: 1+0x3 stale 1+0x15
      - series: oncesink_standstills{cluster="east",namespace="staging"}
        values: 0+0x20
      - series: oncesink_standstills{cluster="west",namespace="production"}
        values: 0+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkBlocked"})
        eval_time: 6m
        exp_samples: *production

  - name: a sink is behind
    interval: 1m
    input_series:
      - series: oncesink_lag_seconds{cluster="east",namespace="production"}
        values: 900+0x3 stale 900+0x15
      - series: oncesink_lag_seconds{cluster="east",namespace="staging"}
        values: 0+0x20
      - series: oncesink_lag_seconds{cluster="west",namespace="production"}
        values: 0+0x20
      - series: oncesink_lag_records{cluster="east",namespace="production"}
        values: 5000+0x3 stale 5000+0x15
      - series: oncesink_lag_records{cluster="east",namespace="staging"}
        values: 0+0x20
      - series: oncesink_lag_records{cluster="west",namespace="production"}
        values: 0+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkLag"})
        eval_time: 11m
        exp_samples: *production

  - name: retention approaches unread records
    interval: 1m
    input_series:
      - series: oncesink_stored_offset{cluster="east",namespace="production"}
        values: 100+0x3 stale 100+0x15
      - series: oncesink_stored_offset{cluster="east",namespace="staging"}
        values: 9000+0x20
      - series: oncesink_stored_offset{cluster="west",namespace="production"}
        values: 9000+0x20
      - series: oncesink_log_start_offset{cluster="east",namespace="production"}
        values: 50+0x3 stale 50+0x15
      - series: oncesink_log_start_offset{cluster="east",namespace="staging"}
        values: 50+0x20
      - series: oncesink_log_start_offset{cluster="west",namespace="production"}
        values: 50+0x20
      - series: oncesink_lag_records{cluster="east",namespace="production"}
        values: 900+0x3 stale 900+0x15
      - series: oncesink_lag_records{cluster="east",namespace="staging"}
        values: 0+0x20
      - series: oncesink_lag_records{cluster="west",namespace="production"}
        values: 0+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkRetentionNear"})
        eval_time: 12m
        exp_samples: *production

  - name: a dead letter is saved
    interval: 1m
    input_series:
      - series: oncesink_records_dead_lettered_total{cluster="east",namespace="production"}
        values: 0 1 1
      - series: oncesink_records_dead_lettered_total{cluster="east",namespace="staging"}
        values: 0 0 0
      - series: oncesink_records_dead_lettered_total{cluster="west",namespace="production"}
        values: 0 0 0
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkDeadLetters"})
        eval_time: 2m
        exp_samples: *production

  - name: a bad record is skipped
    interval: 1m
    input_series:
      - series: oncesink_bad_records_skipped_total{cluster="east",namespace="production"}
        values: 0 1 1
      - series: oncesink_bad_records_skipped_total{cluster="east",namespace="staging"}
        values: 0 0 0
      - series: oncesink_bad_records_skipped_total{cluster="west",namespace="production"}
        values: 0 0 0
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkBadRecordsSkipped"})
        eval_time: 2m
        exp_samples: *production

  - name: an event waits in an outbox
    interval: 1m
    input_series:
      - series: oncesink_relay_oldest_event_seconds{cluster="east",namespace="production"}
        values: 900+0x3 stale 900+0x15
      - series: oncesink_relay_oldest_event_seconds{cluster="east",namespace="staging"}
        values: 0+0x20
      - series: oncesink_relay_oldest_event_seconds{cluster="west",namespace="production"}
        values: 0+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkOutboxLag"})
        eval_time: 6m
        exp_samples: *production

  - name: a partition has no process
    interval: 1m
    input_series:
      - series: oncesink_group_partition_state{cluster="east",namespace="production",state="no process"}
        values: 1+0x3 stale 1+0x15
      - series: oncesink_group_partition_state{cluster="east",namespace="staging",state="running"}
        values: 1+0x20
      - series: oncesink_group_partition_state{cluster="west",namespace="production",state="running"}
        values: 1+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkGroupNoProcess"})
        eval_time: 6m
        exp_samples: *production

  - name: a rebalance does not end
    interval: 1m
    input_series:
      - series: oncesink_group_partition_state{cluster="east",namespace="production",state="rebalancing"}
        values: 1+0x3 stale 1+0x15
      - series: oncesink_group_partition_state{cluster="east",namespace="staging",state="running"}
        values: 1+0x20
      - series: oncesink_group_partition_state{cluster="west",namespace="production",state="running"}
        values: 1+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkGroupNoReader"})
        eval_time: 11m
        exp_samples: *production

  - name: nothing is committed
    interval: 1m
    input_series:
      - series: oncesink_group_lag_records{cluster="east",namespace="production"}
        values: 0+10x20
      - series: oncesink_group_lag_records{cluster="east",namespace="staging"}
        values: 0+0x20
      - series: oncesink_group_lag_records{cluster="west",namespace="production"}
        values: 0+0x20
      - series: oncesink_group_stored_offset{cluster="east",namespace="production"}
        values: 7+0x20
      - series: oncesink_group_stored_offset{cluster="east",namespace="staging"}
        values: 7+10x20
      - series: oncesink_group_stored_offset{cluster="west",namespace="production"}
        values: 7+10x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkGroupLagGrowing"})
        eval_time: 7m
        exp_samples: *production

  - name: the exporter sees a lag
    interval: 1m
    input_series:
      - series: oncesink_group_lag_seconds{cluster="east",namespace="production"}
        values: 900+0x3 stale 900+0x15
      - series: oncesink_group_lag_seconds{cluster="east",namespace="staging"}
        values: 0+0x20
      - series: oncesink_group_lag_seconds{cluster="west",namespace="production"}
        values: 0+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkGroupLag"})
        eval_time: 11m
        exp_samples: *production

  - name: the exporter cannot reach a server
    interval: 1m
    input_series:
      - series: oncesink_monitor_up{cluster="east",namespace="production"}
        values: 0+0x3 stale 0+0x15
      - series: oncesink_monitor_up{cluster="east",namespace="staging"}
        values: 1+0x20
      - series: oncesink_monitor_up{cluster="west",namespace="production"}
        values: 1+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkMonitorBlind"})
        eval_time: 6m
        exp_samples: *production

  - name: the exporter is unreachable
    interval: 1m
    input_series:
      - series: oncesink_monitor_up{cluster="east",namespace="production"}
        values: 1 stale
      - series: oncesink_monitor_up{cluster="east",namespace="staging"}
        values: 1+0x20
      - series: oncesink_monitor_up{cluster="west",namespace="production"}
        values: 1+0x20
    promql_expr_test:
      - expr: count by (cluster, namespace, alertstate) (ALERTS{alertname="OncesinkMonitorGone"})
        eval_time: 7m
        exp_samples: *production
