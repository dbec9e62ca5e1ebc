# Alert rules for Prometheus. Each cluster is a job whose name begins with "paxledger".
groups:
  - name: paxledger
    rules:
      - alert: PaxledgerNoLeader
        expr: |
          (sum by (job) (paxledger_role{job=~"paxledger.*", role="leader"})
            or 0 * sum by (job) (up{job=~"paxledger.*"})) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader and serves no requests"
          description: A majority of the nodes must run and reach each other. `paxledger status` shows which ones do.

      - alert: PaxledgerOneFailureFromStop
        expr: |
          sum by (job) (paxledger_ready * (1 - paxledger_non_voting) unless paxledger_disk_stalled == 1)
            <= floor(max by (job) (paxledger_voters) / 2) + 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} stops if one more node fails"
          description: Repair or replace the missing node. Do not stop another one.

      - alert: PaxledgerNodeUnreachable
        expr: paxledger_peer_heard == 0 and on (job, instance) paxledger_role{role="leader"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} does not hear node {{ $labels.peer }}"

      - alert: PaxledgerNodeBehind
        expr: |
          paxledger_height - on (job, instance) group_right () paxledger_peer_height > 1000
            and on (job, instance) paxledger_role{role="leader"} == 1
            unless paxledger_peer_heard == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} is {{ $value }} blocks behind"
          description: It may have a slow disk or network, or fetch a long history after a repair.

      - alert: PaxledgerHistoryDiffers
        expr: paxledger_peer_conflicting == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and node {{ $labels.peer }} have different histories"
          description: Data may have been changed outside of Paxledger. `paxledger verify` names the first block that differs.

      - alert: PaxledgerLostWrites
        expr: paxledger_lost_writes == 1
        labels: {severity: critical}
        annotations:
          summary: "Writes may have been lost: {{ $labels.instance }} had blocks that the majority lacks"
          description: "`paxledger lost show` on its machine lists them, and `paxledger lost dismiss` ends this alert."

      - alert: PaxledgerDiskFull
        expr: paxledger_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: Make room, and the node continues. While a majority is full, the cluster takes no writes.

      - alert: PaxledgerDiskStalled
        expr: paxledger_disk_stalled == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} does not finish its writes"
          description: Check the device and the kernel's log. While the majority needs this node, the cluster takes no writes.

      - alert: PaxledgerDataNearLimit
        expr: paxledger_data_bytes / (paxledger_data_limit_bytes > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The data of {{ $labels.instance }} is at {{ $value | humanizePercentage }} of its limit"
          description: Delete keys, or give the nodes more memory or a higher limits.data_bytes.

      - alert: PaxledgerDataFull
        expr: paxledger_data_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes that grow the data"
          description: Delete keys, or give the nodes more memory or a higher limits.data_bytes.

      - alert: PaxledgerSlowDisk
        expr: histogram_quantile(0.99, rate(paxledger_log_sync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the log writes of {{ $labels.instance }} take longer than {{ $value | humanizeDuration }}"

      - alert: PaxledgerFewDescriptors
        expr: paxledger_open_descriptors > 0.4 * paxledger_descriptors_max
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} open file descriptors"
          description: At half of the limit a node refuses further clients. Raise LimitNOFILE, up to 32768, or use fewer connections.

      - alert: PaxledgerLittleDiskSpace
        expr: paxledger_disk_free_bytes < 10e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left"
          description: Without space a node accepts no writes. The setting `history` limits what it keeps.

      - alert: PaxledgerDiskFills
        expr: paxledger_disk_free_bytes / (paxledger_growth_bytes_per_day > 0) < 7
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full in {{ $value | humanize }} days"
          description: Enlarge it, run `paxledger prune`, or limit what the node keeps with the setting `history`.

      - alert: PaxledgerCannotPrune
        expr: increase(paxledger_snapshot_failures_total[1h]) + increase(paxledger_pruning_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not write a snapshot or remove old files"
          description: Its log names the cause. Correct it while the disk has room for another snapshot.
