# Run with: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: three healthy nodes cause no alert
    interval: 1m
    input_series:
      - {series: 'up{job="paxledger", instance="a"}', values: 1x30}
      - {series: 'paxledger_role{job="paxledger", instance="a", role="leader"}', values: 1x30}
      - {series: 'paxledger_role{job="paxledger", instance="b", role="leader"}', values: 0x30}
      - {series: 'paxledger_ready{job="paxledger", instance="a"}', values: 1x30}
      - {series: 'paxledger_ready{job="paxledger", instance="b"}', values: 1x30}
      - {series: 'paxledger_ready{job="paxledger", instance="c"}', values: 1x30}
      - {series: 'paxledger_non_voting{job="paxledger", instance="a"}', values: 0x30}
      - {series: 'paxledger_non_voting{job="paxledger", instance="b"}', values: 0x30}
      - {series: 'paxledger_non_voting{job="paxledger", instance="c"}', values: 0x30}
      - {series: 'paxledger_voters{job="paxledger", instance="a"}', values: 3x30}
      - {series: 'paxledger_height{job="paxledger", instance="a"}', values: 0+9000x30}
      - {series: 'paxledger_peer_height{job="paxledger", instance="a", peer="2"}', values: 0+9000x30}
      - {series: 'paxledger_peer_heard{job="paxledger", instance="a", peer="2"}', values: 1x30}
      - {series: 'paxledger_peer_heard{job="paxledger", instance="b", peer="3"}', values: 0x30}  # no leader
      - {series: 'paxledger_peer_conflicting{job="paxledger", instance="a", peer="2"}', values: 0x30}
      - {series: 'paxledger_peer_loses_data{job="paxledger", instance="a", peer="2"}', values: 0x30}
      - {series: 'paxledger_oldest_proposal_age_seconds{job="paxledger", instance="a"}', values: 0.3x30}
      - {series: 'paxledger_log_sync_seconds_bucket{job="paxledger", instance="a", le="0.05"}', values: 0+100x30}
      - {series: 'paxledger_log_sync_seconds_bucket{job="paxledger", instance="a", le="+Inf"}', values: 0+100x30}
      - {series: 'paxledger_open_descriptors{job="paxledger", instance="a"}', values: 100x30}
      - {series: 'paxledger_descriptors_max{job="paxledger", instance="a"}', values: 1000x30}
      - {series: 'paxledger_disk_free_bytes{job="paxledger", instance="a"}', values: 11000000000x30}
      - {series: 'paxledger_disk_full{job="paxledger", instance="a"}', values: 0x30}
      - {series: 'paxledger_disk_at_reserve{job="paxledger", instance="a"}', values: 0x30}
      - {series: 'paxledger_lost_writes{job="paxledger", instance="a"}', values: 0x30}
      - {series: 'paxledger_data_full{job="paxledger", instance="a"}', values: 0x30}
      - {series: 'paxledger_data_bytes{job="paxledger", instance="a"}', values: 79x30}
      - {series: 'paxledger_data_limit_bytes{job="paxledger", instance="a"}', values: 100x30}
      - {series: 'paxledger_data_bytes{job="paxledger", instance="b"}', values: 79x30}
      - {series: 'paxledger_data_limit_bytes{job="paxledger", instance="b"}', values: 0x30}  # no limit
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 30m, exp_samples: []}

  - name: a node or a front that keeps crashing is named, and one restart is not
    interval: 1m
    input_series:
      - {series: 'paxledger_uptime_seconds{job="paxledger", instance="a"}', values: 900 9 50 8 40 7 30}
      - {series: 'paxledger_uptime_seconds{job="paxledger", instance="b"}', values: 900 9+60x5}
      - {series: 'paxledger_zeromq_uptime_seconds{job="zeromq-paxledger", instance="c"}', values: 900 9 8 7 60 120 180}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing", alertname="PaxledgerRestartsOften"})'
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PaxledgerRestartsOften"}', value: 2}

  - name: two of three nodes are one failure from a stop, and the leader misses the third
    interval: 1m
    input_series:
      - {series: 'paxledger_role{job="paxledger", instance="a", role="leader"}', values: 1x10}
      - {series: 'paxledger_ready{job="paxledger", instance="a"}', values: 1x10}
      - {series: 'paxledger_ready{job="paxledger", instance="b"}', values: 1x10}
      - {series: 'paxledger_ready{job="paxledger", instance="c"}', values: 1x10}
      - {series: 'paxledger_non_voting{job="paxledger", instance="a"}', values: 0x10}
      - {series: 'paxledger_non_voting{job="paxledger", instance="b"}', values: 0x10}
      - {series: 'paxledger_non_voting{job="paxledger", instance="c"}', values: 1x10}
      - {series: 'paxledger_voters{job="paxledger", instance="a"}', values: 3x10}
      - {series: 'paxledger_peer_heard{job="paxledger", instance="a", peer="3"}', values: 0x10}
      - {series: 'paxledger_height{job="paxledger", instance="a"}', values: 5000x10}
      - {series: 'paxledger_peer_height{job="paxledger", instance="a", peer="3"}', values: 0x10}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PaxledgerOneFailureFromStop"}', value: 1}
          - {labels: '{alertname="PaxledgerNodeUnreachable"}', value: 1}

  - name: nodes without a leader
    interval: 1m
    input_series:
      - {series: 'up{job="paxledger", instance="a"}', values: 1x5}
      - {series: 'paxledger_role{job="paxledger", instance="a", role="leader"}', values: 0x5}
    alert_rule_test:
      - alertname: PaxledgerNoLeader
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: paxledger, severity: critical}
            exp_annotations:
              summary: paxledger has no leader and serves no requests
              description: A majority of the nodes must run and reach each other. `paxledger status` shows which ones do.

  - name: all nodes are down
    interval: 1m
    input_series:
      - {series: 'up{job="paxledger", instance="a"}', values: 0x5}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="PaxledgerNoLeader"}', value: 1}
          - {labels: '{alertname="PaxledgerMetricsAbsent"}', value: 1}

  - name: a node that is behind, a changed history, and a machine that reaches its limits
    interval: 1m
    input_series:
      - {series: 'paxledger_role{job="paxledger", instance="a", role="leader"}', values: 1x30}
      - {series: 'paxledger_height{job="paxledger", instance="a"}', values: 5000x30}
      - {series: 'paxledger_peer_height{job="paxledger", instance="a", peer="2"}', values: 3000x30}
      - {series: 'paxledger_peer_heard{job="paxledger", instance="a", peer="2"}', values: 1x30}
      - {series: 'paxledger_peer_conflicting{job="paxledger", instance="a", peer="2"}', values: 1x30}
      - {series: 'paxledger_log_sync_seconds_bucket{job="paxledger", instance="a", le="0.1"}', values: 0+98x30}
      - {series: 'paxledger_log_sync_seconds_bucket{job="paxledger", instance="a", le="0.25"}', values: 0+100x30}
      - {series: 'paxledger_log_sync_seconds_bucket{job="paxledger", instance="a", le="+Inf"}', values: 0+100x30}
      - {series: 'paxledger_open_descriptors{job="paxledger", instance="a"}', values: 450x30}
      - {series: 'paxledger_descriptors_max{job="paxledger", instance="a"}', values: 1000x30}
      - {series: 'paxledger_disk_free_bytes{job="paxledger", instance="a"}', values: 9000000000x30}
      - {series: 'paxledger_growth_bytes_per_day{job="paxledger", instance="a"}', values: 1000000000x30}
      - {series: 'paxledger_disk_stop_bytes{job="paxledger", instance="a"}', values: 4000000000x30}
      - {series: 'paxledger_snapshot_failures_total{job="paxledger", instance="a"}', values: 0+1x30}
      - {series: 'paxledger_pruning_failures_total{job="paxledger", instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="PaxledgerNodeBehind"}', value: 1}
          - {labels: '{alertname="PaxledgerHistoryDiffers"}', value: 1}
          - {labels: '{alertname="PaxledgerSlowDisk"}', value: 1}
          - {labels: '{alertname="PaxledgerFewDescriptors"}', value: 1}
          - {labels: '{alertname="PaxledgerLittleDiskSpace"}', value: 1}
          - {labels: '{alertname="PaxledgerDiskFills"}', value: 1}
          - {labels: '{alertname="PaxledgerCannotPrune"}', value: 1}

  - name: lost writes, a full disk, and data at its limit
    interval: 1m
    input_series:
      - {series: 'paxledger_lost_writes{job="paxledger", instance="a"}', values: 1x10}
      - {series: 'paxledger_disk_full{job="paxledger", instance="a"}', values: 1x10}
      - {series: 'paxledger_disk_at_reserve{job="paxledger", instance="b"}', values: 1x10}
      - {series: 'paxledger_data_full{job="paxledger", instance="a"}', values: 1x10}
      - {series: 'paxledger_data_bytes{job="paxledger", instance="a"}', values: 99x10}
      - {series: 'paxledger_data_limit_bytes{job="paxledger", instance="a"}', values: 100x10}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PaxledgerLostWrites"}', value: 1}
          - {labels: '{alertname="PaxledgerDiskFull"}', value: 1}
          - {labels: '{alertname="PaxledgerDiskAtReserve"}', value: 1}
          - {labels: '{alertname="PaxledgerDataNearLimit"}', value: 1}
          - {labels: '{alertname="PaxledgerDataFull"}', value: 1}

  - name: a node with a stalled disk is no reserve
    interval: 1m
    input_series:
      - {series: 'paxledger_ready{job="paxledger", instance="a"}', values: 1x10}
      - {series: 'paxledger_ready{job="paxledger", instance="b"}', values: 1x10}
      - {series: 'paxledger_ready{job="paxledger", instance="c"}', values: 1x10}
      - {series: 'paxledger_non_voting{job="paxledger", instance="a"}', values: 0x10}
      - {series: 'paxledger_non_voting{job="paxledger", instance="b"}', values: 0x10}
      - {series: 'paxledger_non_voting{job="paxledger", instance="c"}', values: 0x10}
      - {series: 'paxledger_voters{job="paxledger", instance="a"}', values: 3x10}
      - {series: 'paxledger_disk_stalled{job="paxledger", instance="a"}', values: 0x10}
      - {series: 'paxledger_disk_stalled{job="paxledger", instance="c"}', values: 1x10}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PaxledgerDiskStalled"}', value: 1}
          - {labels: '{alertname="PaxledgerOneFailureFromStop"}', value: 1}

  - name: a thread stalls for good, another for a moment, and the disk has an alert of its own
    interval: 1m
    input_series:
      - {series: 'paxledger_thread_stalled{job="paxledger", instance="a", thread="archive"}', values: 1x10}
      - {series: 'paxledger_thread_stalled{job="paxledger", instance="a", thread="scrub"}', values: 0x8 1 1}
      - {series: 'paxledger_thread_stalled{job="paxledger", instance="b", thread="blocks"}', values: 1x10}
      - {series: 'paxledger_thread_stalled{job="paxledger", instance="b", thread="log preparer"}', values: 1x10}
    promql_expr_test:
      - expr: 'count by (alertname, thread) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PaxledgerThreadStalled", thread="archive"}', value: 1}
          - {labels: '{alertname="PaxledgerThreadStalled", thread="log preparer"}', value: 1}

  - name: a voter is no target
    interval: 5m
    input_series:
      - {series: 'up{job="paxledger", instance="a"}', values: 1x14}
      - {series: 'paxledger_role{job="paxledger", instance="a", role="leader"}', values: 1x14}
      - {series: 'paxledger_build_info{job="paxledger", instance="a"}', values: 1x14}
      - {series: 'paxledger_build_info{job="paxledger", instance="b"}', values: 1x14}
      - {series: 'paxledger_voters{job="paxledger", instance="a"}', values: 3x14}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="PaxledgerMetricsAbsent"}', value: 1}

  - name: only a front is a target, and it is down
    interval: 5m
    input_series:
      - {series: 'up{job="etcd-paxledger", instance="front"}', values: 0x14}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="PaxledgerNotMonitored"}', value: 1}
          - {labels: '{alertname="PaxledgerFrontDown"}', value: 1}

  - name: a repair, a voter that does not vote, a spare, and a broken link between followers
    interval: 5m
    input_series:
      - {series: 'up{job="paxledger", instance="a"}', values: 1x14}
      - {series: 'paxledger_role{job="paxledger", instance="a", role="leader"}', values: 1x14}
      - {series: 'paxledger_repairing{job="paxledger", instance="b"}', values: 1x14}
      - {series: 'paxledger_non_voting{job="paxledger", instance="c"}', values: 1x14}
      - {series: 'paxledger_is_voter{job="paxledger", instance="c"}', values: 1x14}
      - {series: 'paxledger_non_voting{job="paxledger", instance="d"}', values: 1x14}
      - {series: 'paxledger_is_voter{job="paxledger", instance="d"}', values: 0x14}
      - {series: 'paxledger_peer_heard{job="paxledger", instance="a", peer="3"}', values: 1x14}
      - {series: 'paxledger_peer_heard{job="paxledger", instance="b", peer="3"}', values: 0x14}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="PaxledgerRepairing"}', value: 1}
          - {labels: '{alertname="PaxledgerNotVoting"}', value: 1}
          - {labels: '{alertname="PaxledgerPeerUnheard"}', value: 1}

  - name: a leader whose large packets are lost cannot commit
    interval: 1m
    input_series:
      - {series: 'paxledger_oldest_proposal_age_seconds{job="paxledger", instance="a"}', values: 0+60x3}
      - {series: 'paxledger_peer_loses_data{job="paxledger", instance="a", peer="2"}', values: 1x3}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="PaxledgerWritesStalled"}', value: 1}
          - {labels: '{alertname="PaxledgerLinkLosesData"}', value: 1}

  - name: a deleted directory is not reported as a full disk
    interval: 5m
    input_series:
      - {series: 'paxledger_directory_deleted{job="paxledger", instance="a"}', values: 1x2}
      - {series: 'paxledger_disk_full{job="paxledger", instance="a"}', values: 1x2}
      - {series: 'paxledger_disk_free_bytes{job="paxledger", instance="a"}', values: 0x2}
      - {series: 'paxledger_upkeep_failing{job="paxledger", instance="a", work="pruning"}', values: 1x2}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PaxledgerDirectoryDeleted"}', value: 1}

  - name: holes, a wrong peer and a failed repair
    interval: 5m
    input_series:
      - {series: 'up{job="paxledger", instance="a"}', values: 1x14}
      - {series: 'paxledger_role{job="paxledger", instance="a", role="leader"}', values: 1x14}
      - {series: 'paxledger_history_holes{job="paxledger", instance="a", state="filling"}', values: 1x14}
      - {series: 'paxledger_history_holes{job="paxledger", instance="a", state="waiting"}', values: 1x14}
      - {series: 'paxledger_history_holes{job="paxledger", instance="a", state="lost"}', values: 1x14}
      - {series: 'paxledger_history_holes{job="paxledger", instance="a", state="unconfirmed"}', values: 1x14}
      - {series: 'paxledger_history_holes{job="paxledger", instance="b", state="filling"}', values: 0x14}
      - {series: 'paxledger_history_holes{job="paxledger", instance="b", state="waiting"}', values: 0x14}
      - {series: 'paxledger_history_holes{job="paxledger", instance="b", state="lost"}', values: 0x14}
      - {series: 'paxledger_history_holes{job="paxledger", instance="b", state="unconfirmed"}', values: 0x14}
      - {series: 'paxledger_topic_lost_messages{job="paxledger", instance="a", topic="jobs"}', values: 2x14}
      - {series: 'paxledger_kept_messages_missing{job="paxledger", instance="a"}', values: 1x14}
      - {series: 'paxledger_kept_messages_missing{job="paxledger", instance="b"}', values: 0x14}
      - {series: 'paxledger_has_last_copy{job="paxledger", instance="a"}', values: 1x14}
      - {series: 'paxledger_history_copies{job="paxledger", instance="a"}', values: 1x14}
      - {series: 'paxledger_voters{job="paxledger", instance="a"}', values: 3x14}
      - {series: 'paxledger_peer_wrong{job="paxledger", instance="a", peer="2"}', values: 1x14}
      - {series: 'paxledger_upkeep_failing{job="paxledger", instance="a", work="repair"}', values: 1x14}
      - {series: 'paxledger_upkeep_failing{job="paxledger", instance="a", work="scrub"}', values: 0x14}
      - {series: 'paxledger_files_repaired_total{job="paxledger", instance="a"}', values: 0+1x14}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="PaxledgerMessagesLost"}', value: 1}
          - {labels: '{alertname="PaxledgerMessagesMissing"}', value: 1}
          - {labels: '{alertname="PaxledgerHistoryLost"}', value: 1}
          - {labels: '{alertname="PaxledgerHistoryWaiting"}', value: 1}
          - {labels: '{alertname="PaxledgerHistoryUnconfirmed"}', value: 1}
          - {labels: '{alertname="PaxledgerHistoryIncomplete"}', value: 1}
          - {labels: '{alertname="PaxledgerLastCopy"}', value: 1}
          - {labels: '{alertname="PaxledgerWrongPeer"}', value: 1}
          - {labels: '{alertname="PaxledgerUpkeepFails"}', value: 1}
          - {labels: '{alertname="PaxledgerDamageRepaired"}', value: 1}

  - name: a mirror in trouble, and one that follows
    interval: 5m
    input_series:
      - {series: 'paxledger_mirror_lag_seconds{job="bad"}', values: 0+300x14}
      - {series: 'paxledger_mirror_differs{job="bad"}', values: 1x14}
      - {series: 'paxledger_mirror_gap_timestamp_seconds{job="bad"}', values: 60x14}
      - {series: 'paxledger_mirror_compared_timestamp_seconds{job="bad"}', values: -90000+0x14}
      - {series: 'paxledger_mirror_lag_seconds{job="good"}', values: 0.2x14}
      - {series: 'paxledger_mirror_differs{job="good"}', values: 0x14}
      - {series: 'paxledger_mirror_gap_timestamp_seconds{job="good"}', values: 0x14}
      - {series: 'paxledger_mirror_compared_timestamp_seconds{job="good"}', values: 60x14}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing", job=~"bad|good"})'
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="PaxledgerMirrorBehind"}', value: 1}
          - {labels: '{alertname="PaxledgerMirrorDiffers"}', value: 1}
          - {labels: '{alertname="PaxledgerMirrorGap"}', value: 1}
          - {labels: '{alertname="PaxledgerMirrorNotCompared"}', value: 1}

  - name: a ZeroMQ front in trouble, one that is down, and one that works
    interval: 1m
    input_series:
      - {series: 'up{job="zeromq-paxledger", instance="down"}', values: 0x70}
      - {series: 'paxledger_zeromq_stalled{job="zeromq-paxledger", instance="hung"}', values: 1x70}
      - {series: 'paxledger_zeromq_buffered_seconds{job="zeromq-paxledger", instance="bad", entry="a"}', values: 0+60x70}
      - {series: 'paxledger_zeromq_paused{job="zeromq-paxledger", instance="bad", entry="b"}', values: 1x70}
      - {series: 'paxledger_zeromq_cluster_problem{job="zeromq-paxledger", instance="idle"}', values: 1x70}
      - {series: 'paxledger_zeromq_connecting{job="zeromq-paxledger", instance="bad"}', values: 1x70}
      - {series: 'paxledger_zeromq_refused_messages_total{job="zeromq-paxledger", instance="bad"}', values: 0x50 1x19}
      - {series: 'paxledger_zeromq_refused_peers_total{job="zeromq-paxledger", instance="bad"}', values: 0+600x70}
      - {series: 'paxledger_zeromq_refused_peers_total{job="zeromq-paxledger", instance="good"}', values: 0x58 1x11}
      - {series: 'paxledger_zeromq_gaps_total{job="zeromq-paxledger", instance="bad"}', values: 0x50 1x19}
      - {series: 'paxledger_zeromq_lag_seconds{job="zeromq-paxledger", instance="bad"}', values: 0+60x70}
      - {series: 'paxledger_zeromq_warnings{job="zeromq-paxledger", instance="bad"}', values: 1x70}
      - {series: 'paxledger_subscriber_pruning{job="zeromq-paxledger", instance="bad", subscriber="near"}', values: 1x70}
      - {series: 'paxledger_subscriber_pruning{job="zeromq-paxledger", instance="good", subscriber="near"}', values: 1x70}
      - {series: 'paxledger_subscriber_pruning{job="zeromq-paxledger", instance="bad", subscriber="late"}', values: 2x70}
      - {series: 'paxledger_zeromq_caught_up{job="zeromq-paxledger", instance="bad", subscriber="late"}', values: 0x70}
      - {series: 'paxledger_subscriber_pruning{job="zeromq-paxledger", instance="bad", subscriber="resends"}', values: 2x70}
      - {series: 'paxledger_zeromq_caught_up{job="zeromq-paxledger", instance="good", subscriber="resends"}', values: 1x70}
      - {series: 'up{job="zeromq-paxledger", instance="good"}', values: 1x70}
      - {series: 'paxledger_zeromq_stalled{job="zeromq-paxledger", instance="good"}', values: 0x70}
      - {series: 'paxledger_zeromq_buffered_seconds{job="zeromq-paxledger", instance="good"}', values: 0.1x70}
      - {series: 'paxledger_zeromq_paused{job="zeromq-paxledger", instance="good"}', values: 0x69 1}
      - {series: 'paxledger_zeromq_connecting{job="zeromq-paxledger", instance="good"}', values: 0x68 1 1}
      - {series: 'paxledger_zeromq_refused_messages_total{job="zeromq-paxledger", instance="good"}', values: 0 3x69}
      - {series: 'paxledger_zeromq_gaps_total{job="zeromq-paxledger", instance="good"}', values: 0x70}
      - {series: 'paxledger_zeromq_lag_seconds{job="zeromq-paxledger", instance="good"}', values: 2x70}
      - {series: 'paxledger_zeromq_warnings{job="zeromq-paxledger", instance="good"}', values: 0x70}
      - {series: 'paxledger_subscriber_pruning{job="zeromq-paxledger", instance="good", subscriber="safe"}', values: 0x70}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing", job="zeromq-paxledger"})'
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="PaxledgerZeromqDown"}', value: 2}
          - {labels: '{alertname="PaxledgerZeromqBlocked"}', value: 2}
          - {labels: '{alertname="PaxledgerZeromqUnconnected"}', value: 1}
          - {labels: '{alertname="PaxledgerZeromqRefuses"}', value: 1}
          - {labels: '{alertname="PaxledgerZeromqRefusesPeers"}', value: 1}
          - {labels: '{alertname="PaxledgerZeromqGap"}', value: 1}
          - {labels: '{alertname="PaxledgerZeromqLag"}', value: 1}
          - {labels: '{alertname="PaxledgerZeromqWarning"}', value: 1}
          - {labels: '{alertname="PaxledgerSubscriberNearPruning"}', value: 1}
          - {labels: '{alertname="PaxledgerSubscriberOvertaken"}', value: 1}

  - name: topics that lose or fill, and ones that do neither
    interval: 5m
    input_series:
      - {series: 'paxledger_topic_keep_messages{job="paxledger", topic="counted"}', values: 1000x14}
      - {series: 'paxledger_group_messages{job="paxledger", topic="counted", group="slow", state="waiting"}', values: 400x14}
      - {series: 'paxledger_group_messages{job="paxledger", topic="counted", group="slow", state="held"}', values: 200x14}
      - {series: 'paxledger_group_messages{job="paxledger", topic="counted", group="fast", state="waiting"}', values: 9x14}
      - {series: 'paxledger_group_messages{job="paxledger", topic="counted", group="fast", state="dead"}', values: 900x14}
      - {series: 'paxledger_topic_keep_messages{job="paxledger", topic="jobs"}', values: 0x14}
      - {series: 'paxledger_group_messages{job="paxledger", topic="jobs", group="idle", state="waiting"}', values: 9000x14}
      - {series: 'paxledger_message_limit_bytes{job="paxledger"}', values: 100x14}
      - {series: 'paxledger_message_bytes{job="paxledger"}', values: 75x14}
      - {series: 'paxledger_topic_bytes{job="paxledger", topic="jobs"}', values: 50x14}
      - {series: 'paxledger_topic_bytes{job="paxledger", topic="scans"}', values: 20x14}
      - {series: 'paxledger_topic_bytes{job="paxledger", topic="counted"}', values: 5x14}
      - {series: 'paxledger_topic_overtaken_messages_total{job="paxledger", topic="counted"}', values: 0+1x14}
      - {series: 'paxledger_topic_overtaken_messages_total{job="paxledger", topic="jobs"}', values: 7x14}
      - {series: 'paxledger_group_blocked{job="paxledger", topic="jobs", group="idle"}', values: 1x14}
      - {series: 'paxledger_group_blocked{job="paxledger", topic="counted", group="slow"}', values: 0x14}
      - {series: 'paxledger_zeromq_stored_messages_total{job="zeromq-paxledger", topic="scans"}', values: 5x14}
      - {series: 'paxledger_group_messages{job="paxledger", topic="scans", group="typo", state="waiting"}', values: 5x14}
      - {series: 'paxledger_group_messages{job="paxledger", topic="scans", group="busy", state="waiting"}', values: 5x14}
      - {series: 'paxledger_group_messages{job="paxledger", topic="scans", group="busy", state="held"}', values: 1x14}
    promql_expr_test:
      - expr: 'count by (alertname, topic) (ALERTS{alertstate="firing", topic!=""})'
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="PaxledgerBacklogAtRisk", topic="counted"}', value: 1}
          - {labels: '{alertname="PaxledgerGroupUnserved", topic="scans"}', value: 1}
          - {labels: '{alertname="PaxledgerTopicAtBudget", topic="jobs"}', value: 1}
          - {labels: '{alertname="PaxledgerGroupBlocked", topic="jobs"}', value: 1}
          - {labels: '{alertname="PaxledgerGroupOvertaken", topic="counted"}', value: 1}
          - {labels: '{alertname="PaxledgerTopicNearBudget", topic="scans"}', value: 1}
