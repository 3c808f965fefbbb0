# promtool test rules: what panels of the dashboard show of several jobs and instances. A title in brackets stands for its query.
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'omnibus_broker_throttled_seconds_total{job="shop",instance="x",client_id="omnibus",broker="1"}', values: '0+54x10'}
      - {series: 'omnibus_broker_throttled_seconds_total{job="shop",instance="y",client_id="omnibus",broker="1"}', values: '0+30x10'}
      - {series: 'omnibus_pending_records{job="shop",instance="x",client_id="omnibus"}', values: '1x10'}
      - {series: 'omnibus_pending_records{job="shop",instance="y",client_id="omnibus"}', values: '2x10'}
      - {series: 'omnibus_pending_records{job="bank",instance="z",client_id="omnibus"}', values: '4x10'}
      # A relay that works, one that stands by, and a program with a journal.
      - {series: 'omnibus_outbox_rows{job="relay",instance="x",table="o"}', values: '70x10'}
      - {series: 'omnibus_outbox_rows{job="relay",instance="y",table="o"}', values: '70x10'}
      - {series: 'omnibus_journal_records{job="relay",instance="x",client_id="omnibus"}', values: '60x10'}
      - {series: 'omnibus_journal_records{job="shop",instance="x",client_id="omnibus"}', values: '5x10'}
    promql_expr_test:
      - expr: '[Quotas]'
        eval_time: 10m
        exp_samples: [{labels: '{broker="1"}', value: 0.9}]
      - expr: '[Records without an outcome]'
        eval_time: 10m
        exp_samples:
          - {labels: '{job="shop",client_id="omnibus"}', value: 3}
          - {labels: '{job="bank",client_id="omnibus"}', value: 4}
      - expr: '[Waiting in a journal or outbox]'
        eval_time: 10m
        exp_samples:
          - {labels: '{job="relay",table="o"}', value: 70}
          - {labels: '{job="shop",client_id="omnibus"}', value: 5}
  - interval: 1m
    input_series:
      - {series: 'omnibus_service_trouble_seconds{job="agent",instance="x",kind="doubt",topic="t"}', values: '30x10'}
      - {series: 'omnibus_service_trouble_seconds{job="agent",instance="y",kind="doubt",topic="t"}', values: '90x10'}
      - {series: 'omnibus_service_rejected_records{job="agent",instance="x"}', values: '2x10'}
      - {series: 'omnibus_service_behind_records{job="copy",instance="x"}', values: '500x10'}
      - {series: 'omnibus_service_behind_bytes{job="logs",instance="x"}', values: '600x10'}
      - {series: 'omnibus_service_rejected_input_total{job="logs",instance="x"}', values: '3x10'}
      - {series: 'omnibus_service_losses_total{job="agent",instance="x"}', values: '1x10'}
      - {series: 'omnibus_service_log_lines_total{job="agent",instance="x",level="warn"}', values: '0+60x10'}
      - {series: 'omnibus_service_log_lines_total{job="agent",instance="y",level="warn"}', values: '0+120x10'}
      - {series: 'omnibus_agent_rejections_total{job="agent",instance="x",status="403"}', values: '0+60x10'}
      - {series: 'omnibus_outbox_oldest_age_seconds{job="relay",instance="x",table="o"}', values: '7x10'}
      - {series: 'omnibus_outbox_oldest_age_seconds{job="relay",instance="y",table="o"}', values: '8x10'}
    promql_expr_test:
      - expr: '[Troubles of services]'
        eval_time: 10m
        exp_samples: [{labels: '{job="agent",kind="doubt",topic="t"}', value: 90}]
      - expr: '[Rejected records that services keep]'
        eval_time: 10m
        exp_samples: [{labels: 'omnibus_service_rejected_records{job="agent",instance="x"}', value: 2}]
      - expr: '[Records that copies have yet to read]'
        eval_time: 10m
        exp_samples: [{labels: 'omnibus_service_behind_records{job="copy",instance="x"}', value: 500}]
      - expr: '[Bytes of followed files yet to read]'
        eval_time: 10m
        exp_samples: [{labels: 'omnibus_service_behind_bytes{job="logs",instance="x"}', value: 600}]
      - expr: '[Input that services reject]'
        eval_time: 10m
        exp_samples: [{labels: 'omnibus_service_rejected_input_total{job="logs",instance="x"}', value: 3}]
      - expr: '[Losses of services]'
        eval_time: 10m
        exp_samples: [{labels: 'omnibus_service_losses_total{job="agent",instance="x"}', value: 1}]
      - expr: '[Warnings and errors of services]'
        eval_time: 10m
        exp_samples: [{labels: '{job="agent",level="warn"}', value: 3}]
      - expr: '[Requests that agents reject]'
        eval_time: 10m
        exp_samples: [{labels: '{job="agent",status="403"}', value: 1}]
      - expr: '[Age of the oldest row in an outbox]'
        eval_time: 10m
        exp_samples: [{labels: '{job="relay",table="o"}', value: 8}]
