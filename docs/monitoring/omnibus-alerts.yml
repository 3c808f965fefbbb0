groups:
  - name: omnibus
    rules:
      - alert: OmnibusRecordsFailed
        # What was counted before the first scrape is no increase to Prometheus.
        expr: >-
          increase(omnibus_records_total{outcome=~"not_written|unknown"}[5m]) > 0
          or omnibus_records_total{outcome=~"not_written|unknown"} > 0 and on (job, instance) time() - process_start_time_seconds < 300
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.client_id }}: accepted records failed ({{ $labels.outcome }})"
          description: >-
            The program was told of each one, and its log has the reason. Those that were not written can be sent again;
            unknown ones may be in the topic, so look there first.

      - alert: OmnibusRecordsRefused
        expr: >-
          increase(omnibus_records_total{outcome="refused"}[5m]) > 0
          or omnibus_records_total{outcome="refused"} > 0 and on (job, instance) time() - process_start_time_seconds < 300
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.client_id }}: records were not accepted"
          description: >-
            The calls that send them returned the error: a full buffer, an unknown topic, or an invalid record. If omnibus_buffer_exhausted_total
            grows as well, it is the buffer, and the brokers are slower than the program.

      - alert: OmnibusStalled
        expr: >-
          omnibus_pending_records > 0 unless on (job, instance, client_id) rate(omnibus_records_total{outcome="acked"}[2m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.client_id }}: {{ $value }} records wait, and none is acknowledged"
          description: >-
            No broker takes records of this program. Run "omnibus doctor TOPIC --brokers HOST:PORT" where it runs: it finds out whether that is
            the network, a certificate, a right, or replicas that are missing.

      - alert: OmnibusTopicAwaited
        expr: omnibus_topic_wait_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.client_id }}: calls have waited {{ $value | humanizeDuration }} for topic {{ $labels.topic }} ({{ $labels.reason }})"
          description: >-
            The program stands still where it sends to this topic. By reason: answer, no broker answers; login, the brokers do not let the program
            in any more; topic, there is none: create it; leader, the brokers that hold it are away; partition, it has fewer than the program wants.

      - alert: OmnibusDataLost
        expr: >-
          increase(omnibus_data_losses_total[15m]) > 0
          or omnibus_data_losses_total > 0 and on (job, instance) time() - process_start_time_seconds < 900
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.client_id }}: the cluster lost records that it had acknowledged"
          description: >-
            An unclean leader election, or a disk that was restored. The log has the topic, partition and offsets: send these records again if
            they still exist, and see unclean.leader.election.enable and min.insync.replicas.

      - alert: OmnibusBufferFull
        # One slow broker gets about half of the buffer: whoever sends to it waits though the rest is free.
        expr: omnibus_buffer_used_bytes / omnibus_buffer_bytes > 0.8 or rate(omnibus_blocked_seconds_total[5m]) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.client_id }}: callers wait for room in the buffer, or soon will"
          description: >-
            The program writes faster than the brokers take it, or than one of them does. See which broker answers slowly
            (omnibus_broker_request_seconds) or throttles; a larger buffer.memory helps against peaks only.

      - alert: OmnibusSlow
        expr: >-
          (histogram_quantile(0.99, sum by (job, instance, client_id, le) (rate(omnibus_ack_seconds_bucket[5m])))
          or histogram_quantile(0.99, sum by (job, instance, client_id) (rate(omnibus_ack_seconds[5m])))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.client_id }}: 1 in 100 batches takes over {{ $value | humanizeDuration }}"
          description: >-
            Put your own promise in place of the second. If omnibus_request_seconds is as slow, it is the brokers; if omnibus_queue_seconds is,
            batches wait in the program: for linger.ms, for a leader, or behind requests.

      - alert: OmnibusPanics
        expr: >-
          increase(omnibus_panics_total[5m]) > 0
          or omnibus_panics_total > 0 and on (job, instance) time() - process_start_time_seconds < 300
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.client_id }}: a callback, interceptor or serializer panicked"
          description: It is the application's own code. The log has the stack.

      - alert: OmnibusJournalStuck
        expr: omnibus_journal_troubled == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.client_id }}: the journal or outbox has records that do not get to Kafka"
          description: >-
            Nothing is lost: they go on when the trouble ends. The log says what it is, and so does "omnibus journal" or "omnibus relay status". Watch
            the disk meanwhile.

      - alert: OmnibusJournalMissing
        expr: omnibus_journal_missing_records > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.client_id }}: records of the journal or outbox were passed over"
          description: >-
            That is a fault of omnibus: please report it. The records are kept, and the log counts them by topic. "omnibus journal export" has those of
            a journal.

      - alert: OmnibusOutboxBehind
        expr: omnibus_outbox_oldest_age_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.table }}: the oldest row waits for {{ $value | humanizeDuration }}"
          description: >-
            The relay is slower than the transactions, or something holds it up: "omnibus relay status DATABASE" says what.

      - alert: OmnibusOutboxRefused
        expr: max by (job, table) (omnibus_outbox_refused_rows) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.table }}: {{ $value }} rows were refused, and are not in Kafka"
          description: >-
            They are in the table {{ $labels.table }}_refused, with the reason in its column error. Correct them and run "omnibus relay retry",
            or delete them.

      - alert: OmnibusNoRelay
        expr: sum by (job, table) (omnibus_outbox_working) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.table }}: all relays stand by, and none works"
          description: >-
            One takes over within seconds if it can reach the database and has its rights. See the relays' logs.

      - alert: OmnibusRelaysGone
        # Prometheus knows of a relay only from its series, so this ends a day after the last one.
        expr: max by (job, table) (max_over_time(omnibus_outbox_working[1d])) unless on (job, table) omnibus_outbox_working
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.table }}: no relay responds"
          description: >-
            All relays have ended, or Prometheus cannot reach them. Rows wait in the outbox. "omnibus relay status DATABASE" has the last error.

  # For omnibus agent, relay, serve and produce --follow.
  - name: omnibus-services
    rules:
      - alert: OmnibusInDoubt
        expr: omnibus_service_trouble_seconds{kind="doubt"}
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: topic {{ $labels.topic }} is in doubt, and its records wait"
          description: >-
            This does not end by itself. /health has the reason. A restart with --on-doubt again sends the records, and may duplicate some.

      - alert: OmnibusServiceFailing
        expr: omnibus_service_trouble_seconds{kind=~"journal|database"} > 60
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the {{ $labels.kind }} has failed for {{ $value | humanizeDuration }}"
          description: The journal accepts no new records, or the relay cannot read its outbox. /health has the reason.

      - alert: OmnibusServiceWaiting
        expr: omnibus_service_trouble_seconds{kind=~"cluster|broker|registry|topic|sending|source"} > 300
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: records cannot be sent for {{ $value | humanizeDuration }} ({{ $labels.kind }} {{ $labels.topic }}{{ $labels.broker }})"
          description: They are sent when the trouble ends. /health has the reason. Watch the disk meanwhile.

      - alert: OmnibusFileUnsent
        expr: omnibus_service_trouble_seconds{kind="file"} > 60
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.file }} is left unsent"
          description: Its lines are lost when it is rotated away. The log has the cause.

      - alert: OmnibusServiceBehind
        # More than a little was unread for a quarter of an hour, and it is no less than before. A last line without its end is a little.
        expr: >-
          min_over_time(omnibus_service_behind_records[15m]) > 1000 and omnibus_service_behind_records >= omnibus_service_behind_records offset 15m
          or min_over_time(omnibus_service_behind_bytes[15m]) > 1e6 and omnibus_service_behind_bytes >= omnibus_service_behind_bytes offset 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: it does not catch up with its source, and is {{ $value | humanize }} records or bytes behind"
          description: Retention or rotation may delete what it has not read. Look for a trouble in /health, a low --rate or a quota.

      - alert: OmnibusInputRejected
        # OmnibusAgentRejects reports that of an agent.
        expr: >-
          (increase(omnibus_service_rejected_input_total[15m]) > 0 or on (job, instance) omnibus_service_trouble_seconds{kind="input"})
          unless on (job, instance) omnibus_agent_rejections_total
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: input was rejected, and did not reach Kafka"
          description: The log has the places and the reasons. With --dlq, the file has the input.

      - alert: OmnibusServiceRejected
        # OmnibusOutboxRefused reports those of a relay.
        expr: omnibus_service_rejected_records > 0 unless on (job, instance) omnibus_outbox_refused_rows
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Kafka rejected {{ $value }} records that the service had accepted"
          description: >-
            The log has the reasons. "omnibus journal export DIR/refused" prints those of a journal, and "omnibus journal empty-refused" deletes them.

      - alert: OmnibusServiceLoss
        expr: >-
          increase(omnibus_service_losses_total[15m]) > 0
          or omnibus_service_losses_total > 0 and on (job, instance) time() - process_start_time_seconds < 900
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: records were lost"
          description: Kafka lost acknowledged records, or a file was gone before it was read. /health has the offsets or the file.

      - alert: OmnibusServiceWarnings
        expr: >-
          increase(omnibus_service_log_lines_total[15m]) > 0
          or omnibus_service_log_lines_total > 0 and on (job, instance) time() - process_start_time_seconds < 900
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }}: the log has new lines of level {{ $labels.level }}"
          description: A healthy service logs none. They also report what has no other alert, such as expiring certificates.

      - alert: OmnibusAgentRejects
        expr: increase(omnibus_agent_rejections_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the agent rejects requests (status {{ $labels.status }})"
          description: The clients got the error. The log has their names and the reasons.

      - alert: OmnibusKeysEvicted
        expr: increase(omnibus_journal_notes_evicted_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: idempotency keys were dropped early"
          description: >-
            A retry that is older than omnibus_journal_oldest_note_age_seconds is stored again. Send more records in each request.
