# The alerts that take days to fire. Run with: promtool test rules alerts_days_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1h
tests:
  - name: after two days, a backup, a scrub and an upgrade are overdue
    interval: 1h
    input_series:
      - {series: 'up{job="paxledger", instance="a"}', values: 1x50}
      - {series: 'paxledger_role{job="paxledger", instance="a", role="leader"}', values: 1x50}
      - {series: 'paxledger_last_backup_timestamp_seconds{job="paxledger", instance="a"}', values: 60x50}
      - {series: 'paxledger_scrub_completed_timestamp_seconds{job="paxledger", instance="a"}', values: 60x50}
      - {series: 'paxledger_scrub_interval_seconds{job="paxledger", instance="a"}', values: 86400x50}
      - {series: 'paxledger_program_version{job="paxledger", instance="a"}', values: 4x50}
      - {series: 'paxledger_program_version{job="paxledger", instance="b"}', values: 3x50}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 50h
        exp_samples:
          - {labels: '{alertname="PaxledgerBackupOld"}', value: 1}
          - {labels: '{alertname="PaxledgerScrubOverdue"}', value: 1}
          - {labels: '{alertname="PaxledgerOldVersion"}', value: 1}

  - name: no backup, no scrub, a first scrub that has time, and a single node cause no alert
    interval: 1h
    input_series:
      - {series: 'up{job="paxledger", instance="a"}', values: 1x50}
      - {series: 'paxledger_role{job="paxledger", instance="a", role="leader"}', values: 1x50}
      - {series: 'paxledger_last_backup_timestamp_seconds{job="paxledger", instance="a"}', values: 0x50}
      - {series: 'paxledger_scrub_completed_timestamp_seconds{job="paxledger", instance="a"}', values: 60x50}
      - {series: 'paxledger_scrub_interval_seconds{job="paxledger", instance="a"}', values: 0x50}
      - {series: 'paxledger_scrub_completed_timestamp_seconds{job="paxledger", instance="b"}', values: 0x50}
      - {series: 'paxledger_scrub_interval_seconds{job="paxledger", instance="b"}', values: 86400x50}
      - {series: 'paxledger_uptime_seconds{job="paxledger", instance="b"}', values: 600x50}
      - {series: 'paxledger_program_version{job="paxledger", instance="b"}', values: 4x50}
      - {series: 'paxledger_has_last_copy{job="paxledger", instance="a"}', values: 1x50}
      - {series: 'paxledger_history_copies{job="paxledger", instance="a"}', values: 1x50}
      - {series: 'paxledger_voters{job="paxledger", instance="a"}', values: 1x50}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 50h
        exp_samples: []
