# promtool test rules: each alert fires where it should, and not for a healthy program.
rule_files: [ALERTS]
evaluation_interval: 1m
tests:
  - name: a healthy program
    interval: 1m
    input_series:
      - {series: 'omnibus_records_total{client_id="a",outcome="acked"}', values: '0+600x30'}
      - {series: 'omnibus_records_total{client_id="a",outcome="not_written"}', values: '5x30'}
      - {series: 'omnibus_records_total{client_id="a",outcome="unknown"}', values: '0x30'}
      - {series: 'omnibus_records_total{client_id="a",outcome="aborted"}', values: '0+10x30'}
      - {series: 'omnibus_records_total{client_id="a",outcome="refused"}', values: '1x30'}
      - {series: 'omnibus_pending_records{client_id="a"}', values: '70x30'}
      - {series: 'omnibus_topic_wait_seconds{client_id="a",topic="t",reason="answer"}', values: '_x10 0.02 _x19'}
      - {series: 'omnibus_data_losses_total{client_id="a"}', values: '1x30'}
      - {series: 'omnibus_buffer_used_bytes{client_id="a"}', values: '10x4 95x3 10x23'}
      - {series: 'omnibus_buffer_bytes{client_id="a"}', values: '100x30'}
      - {series: 'omnibus_ack_seconds_bucket{client_id="a",le="0.5"}', values: '0+600x30'}
      - {series: 'omnibus_ack_seconds_bucket{client_id="a",le="+Inf"}', values: '0+600x30'}
      - {series: 'omnibus_panics_total{client_id="a"}', values: '2x30'}
      - {series: 'omnibus_journal_troubled{client_id="a"}', values: '0x10 1x2 0x18'}
      - {series: 'omnibus_outbox_oldest_age_seconds{table="o"}', values: '5x30'}
      - {series: 'omnibus_outbox_refused_rows{table="o"}', values: '0x30'}
      - {series: 'omnibus_outbox_working{table="o",instance="x"}', values: '1x10 0x20'}
      - {series: 'omnibus_outbox_working{table="o",instance="y"}', values: '0x10 1x20'}
      - {series: 'omnibus_service_trouble_seconds{kind="cluster"}', values: '_x12 30+60x2 stale'}
      - {series: 'omnibus_service_trouble_seconds{kind="database"}', values: '_x13 20 stale'}
      - {series: 'omnibus_service_rejected_records', values: '0x30'}
      - {series: 'omnibus_service_losses_total', values: '1x30'}
      - {series: 'omnibus_service_log_lines_total{level="warn"}', values: '4x30'}
      - {series: 'omnibus_agent_rejections_total{status="400"}', values: '4x30'}
      - {series: 'omnibus_journal_notes_evicted_total{client_id="a"}', values: '0x30'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 6m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 14m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - name: all that can go wrong
    interval: 1m
    input_series:
      - {series: 'omnibus_records_total{client_id="a",outcome="acked"}', values: '10x30'}
      - {series: 'omnibus_records_total{client_id="a",outcome="unknown"}', values: '0x20 3x10'}
      - {series: 'omnibus_records_total{client_id="a",outcome="refused"}', values: '0x20 3x10'}
      - {series: 'omnibus_pending_records{client_id="a"}', values: '70x30'}
      - {series: 'omnibus_topic_wait_seconds{client_id="a",topic="t",reason="topic"}', values: '_x20 0+60x10'}
      - {series: 'omnibus_data_losses_total{client_id="a"}', values: '0x20 1x10'}
      - {series: 'omnibus_buffer_used_bytes{client_id="a"}', values: '95x30'}
      - {series: 'omnibus_buffer_bytes{client_id="a"}', values: '100x30'}
      - {series: 'omnibus_ack_seconds_bucket{client_id="a",le="1"}', values: '0+500x30'}
      - {series: 'omnibus_ack_seconds_bucket{client_id="a",le="5"}', values: '0+600x30'}
      - {series: 'omnibus_ack_seconds_bucket{client_id="a",le="+Inf"}', values: '0+600x30'}
      - {series: 'omnibus_panics_total{client_id="a"}', values: '0x20 1x10'}
      - {series: 'omnibus_journal_troubled{client_id="a"}', values: '1x30'}
      - {series: 'omnibus_outbox_oldest_age_seconds{table="o"}', values: '0+60x30'}
      - {series: 'omnibus_outbox_refused_rows{table="o",instance="x"}', values: '2x30'}
      - {series: 'omnibus_outbox_refused_rows{table="o",instance="y"}', values: '2x30'}
      - {series: 'omnibus_outbox_working{table="o",instance="x"}', values: '0x30'}
      - {series: 'omnibus_outbox_working{table="o",instance="y"}', values: '0x30'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 23m
        exp_samples:
          - {labels: '{alertname="OmnibusRecordsFailed"}', value: 1}
          - {labels: '{alertname="OmnibusRecordsRefused"}', value: 1}
          - {labels: '{alertname="OmnibusStalled"}', value: 1}
          - {labels: '{alertname="OmnibusTopicAwaited"}', value: 1}
          - {labels: '{alertname="OmnibusDataLost"}', value: 1}
          - {labels: '{alertname="OmnibusBufferFull"}', value: 1}
          - {labels: '{alertname="OmnibusSlow"}', value: 1}
          - {labels: '{alertname="OmnibusPanics"}', value: 1}
          - {labels: '{alertname="OmnibusJournalStuck"}', value: 1}
          - {labels: '{alertname="OmnibusOutboxBehind"}', value: 1}
          - {labels: '{alertname="OmnibusOutboxRefused"}', value: 1}
          - {labels: '{alertname="OmnibusNoRelay"}', value: 1}
  - name: all relays of one table are dead, and those of another were replaced
    interval: 1m
    input_series:
      - {series: 'omnibus_outbox_working{job="shop",table="o",instance="x"}', values: '1x10 stale'}
      - {series: 'omnibus_outbox_working{job="shop",table="o",instance="y"}', values: '0x10 stale'}
      - {series: 'omnibus_outbox_working{job="bank",table="o",instance="x"}', values: '1x10 stale'}
      - {series: 'omnibus_outbox_working{job="bank",table="o",instance="z"}', values: '_x11 1x600'}
    promql_expr_test:
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 13m
        exp_samples: [{labels: '{alertname="OmnibusRelaysGone",job="shop"}', value: 1}]
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 10h
        exp_samples: [{labels: '{alertname="OmnibusRelaysGone",job="shop"}', value: 1}]
  - name: all that can go wrong in a service
    interval: 1m
    input_series:
      - {series: 'omnibus_service_trouble_seconds{kind="doubt",topic="t"}', values: '_x22 5x8'}
      - {series: 'omnibus_service_trouble_seconds{kind="journal"}', values: '_x20 5+60x10'}
      - {series: 'omnibus_service_trouble_seconds{kind="cluster"}', values: '5+60x30'}
      - {series: 'omnibus_service_rejected_records{instance="agent"}', values: '2x30'}
      - {series: 'omnibus_service_rejected_records{instance="relay"}', values: '2x30'}
      - {series: 'omnibus_outbox_refused_rows{table="o",instance="relay"}', values: '2x30'}
      - {series: 'omnibus_service_losses_total', values: '0x20 1x10'}
      - {series: 'omnibus_service_log_lines_total{level="warn"}', values: '0x20 1x10'}
      - {series: 'omnibus_agent_rejections_total{status="403"}', values: '0x20 1x10'}
      - {series: 'omnibus_journal_notes_evicted_total{client_id="a"}', values: '0x20 1x10'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 23m
        exp_samples:
          - {labels: '{alertname="OmnibusInDoubt"}', value: 1}
          - {labels: '{alertname="OmnibusServiceFailing"}', value: 1}
          - {labels: '{alertname="OmnibusServiceWaiting"}', value: 1}
          - {labels: '{alertname="OmnibusServiceRejected"}', value: 1}
          - {labels: '{alertname="OmnibusOutboxRefused"}', value: 1}
          - {labels: '{alertname="OmnibusServiceLoss"}', value: 1}
          - {labels: '{alertname="OmnibusServiceWarnings"}', value: 1}
          - {labels: '{alertname="OmnibusAgentRejects"}', value: 1}
          - {labels: '{alertname="OmnibusKeysEvicted"}', value: 1}
  - name: services that are behind, or leave input unsent
    interval: 1m
    input_series:
      - {series: 'omnibus_service_behind_records{instance="falls back"}', values: '5000+100x30'}
      - {series: 'omnibus_service_behind_records{instance="catches up"}', values: '900000-1000x30'}
      - {series: 'omnibus_service_behind_records{instance="keeps up"}', values: '40+1x30'}
      - {series: 'omnibus_service_behind_bytes{instance="stands"}', values: '5000000x30'}
      - {series: 'omnibus_service_behind_bytes{instance="half a line"}', values: '70x30'}
      - {series: 'omnibus_service_trouble_seconds{instance="refuses",kind="file",file="app.log"}', values: '0+60x30'}
      - {series: 'omnibus_service_rejected_input_total{instance="skips"}', values: '0x20 1x10'}
      - {series: 'omnibus_service_rejected_input_total{instance="agent"}', values: '0x20 1x10'}
      - {series: 'omnibus_agent_rejections_total{instance="agent",status="404"}', values: '0x20 1x10'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 23m
        exp_samples:
          - {labels: '{alertname="OmnibusServiceBehind",instance="falls back"}', value: 1}
          - {labels: '{alertname="OmnibusServiceBehind",instance="stands"}', value: 1}
          - {labels: '{alertname="OmnibusFileUnsent",instance="refuses"}', value: 1}
          - {labels: '{alertname="OmnibusInputRejected",instance="skips"}', value: 1}
          - {labels: '{alertname="OmnibusAgentRejects",instance="agent"}', value: 1}
  - name: what went wrong before the first scrape
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="j",instance="new"}', values: '_x10 570x30'}
      - {series: 'omnibus_records_total{job="j",instance="new",client_id="a",outcome="not_written"}', values: '_x10 3x30'}
      - {series: 'omnibus_records_total{job="j",instance="new",client_id="a",outcome="refused"}', values: '_x10 3x30'}
      - {series: 'omnibus_data_losses_total{job="j",instance="new",client_id="a"}', values: '_x10 1x30'}
      - {series: 'omnibus_panics_total{job="j",instance="new",client_id="a"}', values: '_x10 1x30'}
      # Prometheus itself was away: these are old.
      - {series: 'process_start_time_seconds{job="j",instance="old"}', values: '_x10 -90000x30'}
      - {series: 'omnibus_records_total{job="j",instance="old",client_id="a",outcome="not_written"}', values: '_x10 3x30'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="OmnibusRecordsFailed",instance="new"}', value: 1}
          - {labels: '{alertname="OmnibusRecordsRefused",instance="new"}', value: 1}
          - {labels: '{alertname="OmnibusDataLost",instance="new"}', value: 1}
          - {labels: '{alertname="OmnibusPanics",instance="new"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - name: one broker of many is slow
    interval: 1m
    input_series:
      - {series: 'omnibus_buffer_used_bytes{client_id="a"}', values: '52x30'}
      - {series: 'omnibus_buffer_bytes{client_id="a"}', values: '100x30'}
      - {series: 'omnibus_blocked_seconds_total{client_id="a"}', values: '0+120x30'}
      - {series: 'omnibus_blocked_seconds_total{client_id="at times"}', values: '0+10x30'}
    promql_expr_test:
      - expr: 'count by (alertname, client_id) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OmnibusBufferFull",client_id="a"}', value: 1}
