# scripts/render-manifests copies this file from deploy/prometheus.
# Alert rules for Prometheus. Each cluster is a job whose name begins with "paxledger".
# docs/guide/troubleshooting.md says what to do about each alert.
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

      - alert: PaxledgerWritesStalled
        expr: paxledger_oldest_proposal_age_seconds > 5
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The oldest write of {{ $labels.job }} has waited {{ $value | humanizeDuration }} for a majority"
          description: All later writes wait behind it. `paxledger status` names the link or the disk that holds it up.

      - alert: PaxledgerRestartsOften
        expr: |
          resets(paxledger_uptime_seconds[15m]) >= 3
            or resets(paxledger_zeromq_uptime_seconds[15m]) >= 3
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times within 15 minutes"
          description: Read the end of its log.

      - alert: PaxledgerOneFailureFromStop
        expr: |
          sum by (job) (paxledger_ready * (1 - paxledger_non_voting)
              unless paxledger_disk_stalled == 1 unless paxledger_directory_deleted == 1)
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

      - alert: PaxledgerLinkLosesData
        expr: paxledger_peer_loses_data == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Heartbeats of {{ $labels.instance }} reach node {{ $labels.peer }}, but large packets do not"
          description: Check the MTU of both machines, and of each switch and tunnel between them.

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
        expr: paxledger_disk_full == 1 unless paxledger_directory_deleted == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: Make room, and the node continues. While a majority is full, the cluster takes no writes.

      - alert: PaxledgerDiskAtReserve
        expr: paxledger_disk_at_reserve == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is at its reserve, so the cluster refuses writes"
          description: Make room or run `paxledger prune`, and writes continue. The setting `history` limits what a node keeps.

      - alert: PaxledgerDiskStalled
        expr: paxledger_disk_stalled == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} does not finish its writes"
          description: Check the device and the kernel's log. While the majority needs this node, the cluster takes no writes.

      - alert: PaxledgerThreadStalled
        expr: paxledger_thread_stalled{thread!~"log|blocks"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The thread `{{ $labels.thread }}` of {{ $labels.instance }} makes no progress"
          description: Check what it waits for, such as the archive, the disk or the reader of the node's log.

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
        expr: paxledger_disk_free_bytes < 10e9 unless paxledger_directory_deleted == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left"
          description: Without space a node accepts no writes. The setting `history` limits what it keeps.

      - alert: PaxledgerDiskFills
        expr: (paxledger_disk_free_bytes - paxledger_disk_stop_bytes or paxledger_disk_free_bytes) / (paxledger_growth_bytes_per_day > 0) < 7 unless paxledger_directory_deleted == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} reaches its reserve in {{ $value | humanize }} days"
          description: Enlarge it, run `paxledger prune`, or limit what the node keeps with the setting `history`.

      - alert: PaxledgerCannotPrune
        expr: increase(paxledger_snapshot_failures_total[1h]) + increase(paxledger_pruning_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not write a snapshot or remove old files"
          description: Its log names the cause. Correct it while the disk has room for another snapshot.

      - alert: PaxledgerMetricsAbsent
        expr: |
          up{job=~"paxledger.*"} == 0
            or on (job) count by (job) (paxledger_build_info) < max by (job) (paxledger_voters)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The metrics of {{ or $labels.instance `a voter` }} of {{ $labels.job }} are absent"
          description: Most alerts cannot fire for this node. Check that it runs and is a target, and check its address and the token.

      - alert: PaxledgerNotMonitored
        expr: absent(up{job=~"paxledger.*"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "No node of Paxledger is a target"
          description: The name of the job must begin with "paxledger".

      - alert: PaxledgerFrontDown
        expr: up{job=~"etcd-paxledger.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The etcd front {{ $labels.instance }} does not answer"
          description: Read its log, and start it.

      - alert: PaxledgerPeerUnheard
        expr: |
          paxledger_peer_heard == 0
            and on (job, peer) (paxledger_peer_heard == 1 and on (job, instance) paxledger_role{role="leader"} == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not hear node {{ $labels.peer }}, although the leader does"
          description: Check the network and the peer port between them.

      - alert: PaxledgerRepairing
        expr: paxledger_repairing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} restores its state and serves no reads"
          description: Keep the other nodes running. `paxledger status` shows the reason.

      - alert: PaxledgerNotVoting
        expr: paxledger_non_voting == 1 and paxledger_is_voter == 1 unless paxledger_repairing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is a voter, but does not vote"
          description: Start the other voters. It votes once it has caught up with their majority.

      - alert: PaxledgerOldVersion
        expr: |
          paxledger_program_version < on (job) group_left () max by (job) (paxledger_program_version)
            or (paxledger_uptime_seconds unless paxledger_program_version)
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs an old program"
          description: Upgrade it.

      - alert: PaxledgerDirectoryDeleted
        expr: paxledger_directory_deleted == 1
        labels: {severity: critical}
        annotations:
          summary: "The data directory or the log of {{ $labels.instance }} was deleted or moved"
          description: Run `paxledger backup` before you stop any node. The last copy of the data may be in memory.

      - alert: PaxledgerMessagesLost
        expr: paxledger_topic_lost_messages > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node has {{ $value }} kept messages of the topic {{ $labels.topic }}"
          description: Put the block file back from a copy, or purge the topic. `paxledger status` shows their numbers.

      - alert: PaxledgerMessagesMissing
        expr: paxledger_kept_messages_missing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not copied all kept messages"
          description: Start its peers, or make room on its disk. Replace no node meanwhile.

      - alert: PaxledgerHistoryLost
        expr: paxledger_history_holes{state="lost"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lacks history that no other node has"
          description: Put the file back from a copy, or prune past it. `paxledger status` shows the heights and times.

      - alert: PaxledgerHistoryWaiting
        expr: paxledger_history_holes{state="waiting"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot fill a hole in its history"
          description: Start or upgrade its peers, or make room on its disk. Replace no node meanwhile.

      - alert: PaxledgerHistoryUnconfirmed
        expr: paxledger_history_holes{state="unconfirmed"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No majority confirms a part of the history of {{ $labels.instance }}"
          description: Start the other node that holds it, prune past it, or trust this copy.

      - alert: PaxledgerHistoryIncomplete
        expr: sum without (state) (paxledger_history_holes{state=~"filling|waiting"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not finished copying or repairing its history"
          description: Replace no node meanwhile. `paxledger status` shows the progress.

      - alert: PaxledgerLastCopy
        expr: paxledger_has_last_copy == 1 and paxledger_voters > 1 and paxledger_history_copies
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has the last copy of a part of the history"
          description: Keep it running, and start the other nodes.

      - alert: PaxledgerWrongPeer
        expr: paxledger_peer_wrong == 1
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.peer }} sent wrong history to {{ $labels.instance }}"
          description: It was refused. Run `paxledger verify`, and examine the sender.

      - alert: PaxledgerUpkeepFails
        expr: paxledger_upkeep_failing == 1 unless ignoring (work) paxledger_directory_deleted == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last {{ $labels.work }} of {{ $labels.instance }} failed"
          description: Correct the error that `paxledger status` quotes.

      - alert: PaxledgerDamageRepaired
        expr: |
          increase(paxledger_files_repaired_total[1d]) > 0
            or (paxledger_files_repaired_total > 0 and paxledger_uptime_seconds < 86400)
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} has repaired a damaged file"
          description: Check the health of the drive and the kernel's log.

      - alert: PaxledgerScrubOverdue
        expr: |
          time() - paxledger_scrub_completed_timestamp_seconds > 2 * (paxledger_scrub_interval_seconds > 0)
            and (paxledger_scrub_completed_timestamp_seconds > 0 or paxledger_uptime_seconds > 2 * paxledger_scrub_interval_seconds)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The scrub of {{ $labels.instance }} is overdue"
          description: Damage may be unnoticed. Run `paxledger verify`.

      - alert: PaxledgerBackupOld
        expr: time() - max by (job) (paxledger_last_backup_timestamp_seconds > 0) > 2 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old"
          description: Read the log of the timer or the CronJob, and run `paxledger backup`.

      # kube-apiserver compacts after five minutes, so this one does not wait.
      - alert: PaxledgerMirrorBehind
        expr: min by (job) (paxledger_mirror_lag_seconds) > 60
        labels: {severity: warning}
        annotations:
          summary: "The mirror of {{ $labels.job }} is {{ $value | humanizeDuration }} behind etcd"
          description: Correct what `paxledger status` names, before etcd compacts those changes.

      - alert: PaxledgerMirrorDiffers
        expr: max by (job) (paxledger_mirror_differs) == 1
        labels: {severity: critical}
        annotations:
          summary: "etcd contradicts the mirror of {{ $labels.job }}"
          description: Run `paxledger mirror verify`. After a restore of etcd, start a new mirror.

      - alert: PaxledgerMirrorGap
        expr: time() - max by (job) (paxledger_mirror_gap_timestamp_seconds > 0) < 86400
        labels: {severity: info}
        annotations:
          summary: "The mirror of {{ $labels.job }} has missed changes of etcd"
          description: The revisions are in `paxledger status`. Find out why it was behind.

      - alert: PaxledgerMirrorNotCompared
        expr: time() - max by (job) (paxledger_mirror_compared_timestamp_seconds) > 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The mirror of {{ $labels.job }} has not been compared with etcd for a day"
          description: Run `paxledger mirror verify`, which names what keeps it from that.

      - alert: PaxledgerZeromqDown
        expr: up{job=~"zeromq-paxledger.*"} == 0 or paxledger_zeromq_stalled == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The ZeroMQ front {{ $labels.instance }} does not answer, or hangs"
          description: PUB sockets lose messages meanwhile. Read its log, and start it.

      - alert: PaxledgerZeromqBlocked
        expr: |
          max by (job, instance) (paxledger_zeromq_buffered_seconds > 5
            or paxledger_zeromq_paused == 1 or paxledger_zeromq_cluster_problem == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The ZeroMQ front {{ $labels.instance }} cannot store its messages in time"
          description: They wait in its journal. When that is full, it stops reading, and PUB sockets drop messages. `paxledger status` names the cause.

      - alert: PaxledgerZeromqUnconnected
        expr: paxledger_zeromq_connecting == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No program answers at {{ $labels.entry }}, so the topic {{ $labels.topic }} records nothing"
          description: Start that program, or correct the address of the entry.

      - alert: PaxledgerZeromqRefuses
        expr: increase(paxledger_zeromq_refused_messages_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The entry {{ $labels.entry }} has not stored messages ({{ $labels.reason }})"
          description: A PUB or PUSH socket does not learn of that. Correct the program that sends them.

      - alert: PaxledgerZeromqRefusesPeers
        expr: increase(paxledger_zeromq_refused_peers_total[5m]) >= 3
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The entry {{ $labels.entry }} keeps refusing a program ({{ $labels.reason }})"
          description: The program neither sends nor gets messages. The front's log says what would fit.

      - alert: PaxledgerZeromqGap
        expr: increase(paxledger_zeromq_gaps_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A reader at {{ $labels.entry }} may have missed messages of the topic {{ $labels.topic }}"
          description: A prune or a restore had removed them. The front's log says which. Keep a longer history.

      - alert: PaxledgerZeromqLag
        expr: paxledger_zeromq_lag_seconds > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A reader at {{ $labels.entry }} is {{ $value | humanizeDuration }} behind"
          description: It loses nothing while the history has its messages. Find out why it is slow.

      - alert: PaxledgerZeromqWarning
        expr: |
          max by (job, instance) (paxledger_zeromq_warnings > 0 or paxledger_zeromq_circles >= 3
            or paxledger_zeromq_journal_problem == 1 or paxledger_zeromq_reload_problem == 1)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The ZeroMQ front {{ $labels.instance }} has a warning"
          description: Its /status and `paxledger status` have the text.

      - alert: PaxledgerSubscriberNearPruning
        expr: |
          max by (job, topic, subscriber) (paxledger_subscriber_pruning) == 1
            unless on (job, topic, subscriber) paxledger_zeromq_caught_up == 1
        labels: {severity: warning}
        annotations:
          summary: "The pruning is about to reach the subscriber {{ $labels.subscriber }} of {{ $labels.topic }}"
          description: Start its reader, keep a longer history, or remove the subscriber.

      - alert: PaxledgerSubscriberOvertaken
        expr: |
          max by (job, topic, subscriber) (paxledger_subscriber_pruning) == 2
            unless on (job, topic, subscriber) paxledger_zeromq_caught_up == 1
        labels: {severity: critical}
        annotations:
          summary: "The pruning has passed the subscriber {{ $labels.subscriber }} of {{ $labels.topic }}"
          description: Messages that it has not had may be gone. Rewind it, or remove it.

      - alert: PaxledgerBacklogAtRisk
        expr: |
          max by (job, topic, group) (sum without (state) (paxledger_group_messages{state!="dead"}))
            > on (job, topic) group_left max by (job, topic) (paxledger_topic_keep_messages > 0) / 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The retention of {{ $labels.topic }} may soon delete messages that its group {{ $labels.group }} has not done"
          description: Add workers, or keep the messages until they are acknowledged.

      - alert: PaxledgerGroupUnserved
        expr: |
          (max by (job, topic, group) (paxledger_group_messages{state="waiting"}) > 0
            unless max by (job, topic, group) (paxledger_group_messages{state=~"held|delayed"}) > 0)
            and on (topic) paxledger_zeromq_stored_messages_total
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Messages of {{ $labels.topic }} wait for its group {{ $labels.group }}, which has no worker"
          description: Start a worker, or delete the group if nobody needs it.

      - alert: PaxledgerGroupOvertaken
        expr: max by (job, topic) (increase(paxledger_topic_overtaken_messages_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The retention of {{ $labels.topic }} has deleted messages that a group had not done"
          description: Add workers, or give the topic the default retention.

      - alert: PaxledgerGroupBlocked
        expr: max by (job, topic, group) (paxledger_group_blocked) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The group {{ $labels.group }} of {{ $labels.topic }} gets no new messages, because too many have failed"
          description: Find out why its jobs fail. Then retry or drop its dead letters.

      # A topic stops at half of what the other topics leave of the budget.
      - alert: PaxledgerTopicNearBudget
        expr: |
          max by (job, topic) (2 * paxledger_topic_bytes / (paxledger_topic_bytes
            + ignoring (topic) group_left () ((paxledger_message_limit_bytes > 0) - paxledger_message_bytes))) > 0.8 < 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The topic {{ $labels.topic }} has {{ $value | humanizePercentage }} of the size at which it takes no more messages"
          description: "`paxledger status` names the reader that is behind. Start it, purge the topic, or raise limits.message_bytes."

      - alert: PaxledgerTopicAtBudget
        expr: |
          max by (job, topic) (paxledger_topic_bytes
            >= ignoring (topic) group_left () ((paxledger_message_limit_bytes > 0) - paxledger_message_bytes))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The topic {{ $labels.topic }} has used up its share of the budget, and takes no more messages"
          description: "`paxledger status` names the reader that is behind. Start it, purge the topic, or raise limits.message_bytes."
