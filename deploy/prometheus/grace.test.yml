# promtool test rules grace.test.yml
# Each incident ends shortly before its grace period does. Its alert must become pending, and must never fire.
rule_files: [rules.yml]
evaluation_interval: 15s
tests:
  - name: a process that is down is replaced after four and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_sink_up{instance="old"}
        values: 0+0x17 stale
      - series: up{instance="old"}
        values: 1+0x17 stale
      - series: oncesink_sink_up{instance="new"}
        values: _x18 1+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkSinkDown"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: a sink is unreachable for four and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_sink_up
        values: 1 stale _x17 1+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkSinkGone"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: a partition is stopped at one scrape
    interval: 15s
    input_series:
      - series: oncesink_partition_state{state="stopped"}
        values: 1 stale
      - series: oncesink_partition_state{state="running"}
        values: _x1 1+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkPartitionStopped"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: a blocked process is replaced after four and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_standstills{instance="old"}
        values: 1+0x17 stale
      - series: up{instance="old"}
        values: 1+0x17 stale
      - series: oncesink_standstills{instance="new"}
        values: _x18 0+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkBlocked"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: a backlog is written after nine and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_lag_seconds
        values: 900+0x37 1+0x120
      - series: oncesink_lag_records
        values: 5000+0x37 3+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkLag"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: most of a partition is unread for nine and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_group_stored_offset
        values: 100+0x37 1000+0x120
      - series: oncesink_group_log_start_offset
        values: 50+0x160
      - series: oncesink_group_lag_records
        values: 900+0x37 0+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkRetentionNear"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: a relay is replaced after four and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_relay_oldest_event_seconds{instance="old"}
        values: 900+0x17 stale
      - series: up{instance="old"}
        values: 1+0x17 stale
      - series: oncesink_relay_oldest_event_seconds{instance="new"}
        values: _x18 0+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkOutboxLag"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: a partition has no process for four and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_group_partition_state{state="no process"}
        values: 1+0x17 stale
      - series: oncesink_group_partition_state{state="running"}
        values: _x18 1+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkGroupNoProcess"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: a rebalance takes nine and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_group_partition_state{state="rebalancing"}
        values: 1+0x37 stale
      - series: oncesink_group_partition_state{state="running"}
        values: _x38 1+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkGroupNoReader"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: nothing is committed for nine minutes
    interval: 15s
    input_series:
      - series: oncesink_group_stored_offset
        values: 0 10+0x35 500+10x120
      - series: oncesink_group_lag_records
        values: 0 0+10x35 0+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkGroupLagGrowing"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: the exporter sees a lag for nine and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_group_lag_seconds
        values: 900+0x37 0+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkGroupLag"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: a blind exporter is replaced after four and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_monitor_up{instance="old"}
        values: 0+0x17 stale
      - series: up{instance="old"}
        values: 1+0x17 stale
      - series: oncesink_monitor_up{instance="new"}
        values: _x18 1+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkMonitorBlind"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  - name: the exporter is unreachable for four and a half minutes
    interval: 15s
    input_series:
      - series: oncesink_monitor_up
        values: 1 stale _x17 1+0x120
    promql_expr_test:
      - expr: count by (alertstate) (count_over_time(ALERTS{alertname="OncesinkMonitorGone"}[1h])) > bool 0
        eval_time: 13m
        exp_samples: [{ labels: '{alertstate="pending"}', value: 1 }]

  # The last two alerts have no grace period, so they must not even become pending.
  - name: a restart resets the count of old dead letters
    interval: 15s
    input_series:
      - series: oncesink_records_dead_lettered_total
        values: 7+0x10 stale 0+0x120
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="OncesinkDeadLetters"}[1h])
        eval_time: 13m
        exp_samples: []

  - name: a restart resets the count of old skipped records
    interval: 15s
    input_series:
      - series: oncesink_bad_records_skipped_total
        values: 7+0x10 stale 0+0x120
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="OncesinkBadRecordsSkipped"}[1h])
        eval_time: 13m
        exp_samples: []
