// The metrics of a node in the Prometheus text exposition format.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "base/os/wall_clock.hpp"
#include "network/net/metrics/metrics_text.hpp"
#include "servers/node/http/hole_names.hpp"
#include "servers/node/http/report.hpp"

namespace paxledger::node {
namespace {

using net::MetricsText;

// An unknown value has no sample.
template <class Number>
void write_gauge_if_known(MetricsText& text, std::string_view name, std::string_view help,
                          std::optional<Number> value) {
  text.begin_gauge(name, help);
  if (value) text.sample({}, *value);
}

void write_counters(MetricsText& text, std::string_view name, std::string_view help,
                    std::string_view label, const std::map<std::string, std::uint64_t>& counts) {
  text.begin_counter(name, help);
  for (const auto& [key, count] : counts) text.sample({{label, key}}, count);
}

MetricsText::Label node_label(std::string_view name, NodeId node) {
  return {name, std::to_string(node.value())};
}

MetricsText::Label name_label(std::string_view kind, const std::string& name) {
  return {kind, printable(name, kv::kNameBytesMax)};
}

void write_identity(MetricsText& text, const Report& report) {
  text.begin_gauge("build_info", "Version and names of this node; always 1.");
  text.sample({{"version", report.version},
               {"cluster", report.cluster},
               node_label("node", report.status.self)},
              1);
  text.gauge("uptime_seconds", "Time since the process started.",
             std::chrono::duration<double>(report.uptime).count());
}

void write_consensus(MetricsText& text, const engine::Status& status, bool ready) {
  text.begin_gauge("role", "1 for the role that the node has.");
  for (const auto role : {engine::Role::follower, engine::Role::candidate, engine::Role::leader}) {
    text.sample({{"role", std::string(to_string(role))}}, role == status.role);
  }
  text.gauge("ready", "1 if the node serves, as /readyz says.", ready);
  text.gauge("leader_node", "The leader's id; 0 if none is known.", status.leader.value());
  text.gauge("ballot_round", "Round of the promised ballot.", status.promised.round.value());
  text.gauge("chosen_slot", "Highest slot known to be chosen.", status.chosen.value());
  text.gauge("height", "Height of the newest applied block.", status.head.height.value());
  text.gauge("hears_quorum", "1 if the node hears a majority.", status.hears_quorum);
  text.gauge("voters", "Number of nodes that vote.", status.voters.size());
  text.gauge("non_voting", "1 if the node does not vote.", status.non_voting);
  text.gauge("is_voter", "1 if the node is one of the voters, whether it votes yet or not.",
             std::ranges::count(status.voters, status.self));
  text.gauge("repairing", "1 if the node restores its history from peers.", status.repairing);
  text.gauge("oldest_proposal_age_seconds",
             "How long the leader's oldest proposal has waited for a majority; 0 without one.",
             seconds_of(status.oldest_proposal_age));
  text.counter("elections_total", "Elections that this node started.", status.elections_started);
  text.counter("leader_changes_total", "Changes of the leader that this node saw.",
               status.leader_changes);
}

void write_peers(MetricsText& text, const engine::Status& status) {
  text.begin_gauge("peer_heard", "1 if the peer was heard within the election timeout.");
  for (const auto& peer : status.peers) {
    text.sample({node_label("peer", peer.node)}, peer.heard);
  }
  text.begin_gauge("peer_loses_data", "1 if heartbeats reach the peer, and large packets do not.");
  for (const auto& peer : status.peers) {
    text.sample({node_label("peer", peer.node)}, peer.holdup == engine::Holdup::lost_data);
  }
  text.begin_gauge("peer_height", "Height of the peer's newest block, as it last said.");
  for (const auto& peer : status.peers) {
    text.sample({node_label("peer", peer.node)}, peer.head.height.value());
  }
  text.begin_gauge("peer_conflicting", "1 if the peer's chain differs from ours.");
  for (const auto& peer : status.peers) {
    text.sample({node_label("peer", peer.node)}, peer.conflicting);
  }
}

void write_state(MetricsText& text, const Report& report) {
  const engine::Status& status = report.status;
  text.gauge("revision", "Changes of the key-value map so far.", status.revision.value());
  text.gauge("keys", "Keys in the map.", status.keys);
  text.gauge("sessions", "Open client sessions.", status.sessions);
  text.gauge("leases", "Leases of the cluster.", status.leases);
  text.gauge("watches", "Watches that wait at this node.", status.watches);
  text.gauge("cluster_version", "Version of the cluster, as far as this node has applied the log.",
             std::uint64_t{status.versions.cluster.value()});
  text.gauge("program_version", "Highest cluster version that this program knows.",
             std::uint64_t{status.versions.program.value()});
  text.gauge("data_bytes", "Memory that keys and values take.", status.data_bytes);
  text.gauge("data_limit_bytes", "Limit for the data: the lowest of this node and the voters.",
             status.data_bytes_max);
  text.gauge("data_full", "1 if writes that grow the data are refused.", status.data_full);
  text.gauge("message_bytes", "Bytes of the messages that all topics keep.", status.message_bytes);
  text.gauge("message_limit_bytes", "Budget for messages: the lowest of this node and the voters.",
             status.message_bytes_max);
  text.gauge("queue_commands", "Commands that wait to be proposed.", status.queued_commands);
  text.gauge("queue_bytes", "Bytes of these commands.", status.queued_bytes);
  text.gauge("slots_in_flight", "Slots proposed and not yet applied.", status.slots_in_flight);
  text.gauge("pending_requests", "Requests that the replica has not answered.",
             status.pending_requests);
  text.gauge("client_requests", "Unanswered requests of this node's clients.",
             report.client_requests);
  text.gauge("client_connections", "Connections with unanswered requests.",
             report.client_connections);
  text.gauge("client_reply_bytes", "Bytes of replies that clients have not read yet.",
             report.client_reply_bytes);
  text.gauge("pending_sends", "Writes of the log whose messages wait for the disk.",
             report.pending_sends);
}

void write_topics(MetricsText& text, const std::vector<kv::TopicStatus>& topics) {
  text.begin_gauge("topic_messages", "Messages that a topic keeps, or that are not due yet.");
  for (const auto& topic : topics) {
    text.sample({name_label("topic", topic.name), {"state", "kept"}}, topic.messages);
    text.sample({name_label("topic", topic.name), {"state", "delayed"}}, topic.delayed);
  }
  text.begin_gauge("topic_keep_messages", "The count of a topic's retention; 0 if it has none.");
  for (const auto& topic : topics) {
    text.sample({name_label("topic", topic.name)}, topic.retention.keep);
  }
  text.begin_gauge("topic_bytes", "Bytes of the messages that a topic keeps.");
  for (const auto& topic : topics) text.sample({name_label("topic", topic.name)}, topic.bytes);
  text.begin_counter("topic_overtaken_messages_total",
                     "Messages that the retention has deleted before all groups had done them.");
  for (const auto& topic : topics) text.sample({name_label("topic", topic.name)}, topic.lost);
}

void write_groups(MetricsText& text, const std::vector<kv::TopicStatus>& topics) {
  text.begin_gauge("group_messages", "Messages that a group has not acknowledged.");
  for (const auto& topic : topics) {
    for (const auto& group : topic.groups) {
      const auto sample = [&](const char* state, std::uint64_t count) {
        text.sample(
            {name_label("topic", topic.name), name_label("group", group.name), {"state", state}},
            count);
      };
      sample("waiting", group.waiting());
      sample("held", group.held);
      sample("delayed", group.delayed);
      sample("dead", group.dead);
    }
  }
  text.begin_gauge("group_blocked", "1 if a group gets no new messages, because too many failed.");
  for (const auto& topic : topics) {
    for (const auto& group : topic.groups) {
      text.sample({name_label("topic", topic.name), name_label("group", group.name)},
                  group.is_blocked);
    }
  }
  const std::uint64_t now_ms = os::wall_now().microseconds() / 1000;
  text.begin_gauge("group_oldest_age_seconds", "Age of the oldest of them that is not dead.");
  for (const auto& topic : topics) {
    for (const auto& group : topic.groups) {
      text.sample({name_label("topic", topic.name), name_label("group", group.name)},
                  group.oldest_age_s(now_ms).value_or(0));
    }
  }
}

void write_traffic(MetricsText& text, const Report& report) {
  const Counters& counters = report.counters;
  text.counter("commands_total", "Commands of this node's clients.", counters.commands);
  write_counters(text, "reads_total", "Reads of this node's clients.", "consistency",
                 {{"linearizable", counters.reads_linearizable}, {"local", counters.reads_local}});
  text.counter("watch_requests_total", "Requests for the next changes of a watch.", counters.polls);
  text.counter("watch_pulses_total", "Pulses sent to clients with a watch.", counters.pulses);
  text.counter("message_reads_total", "Requests for messages.", counters.message_reads);
  text.counter("message_reads_from_disk_total", "Requests for messages that needed the disk.",
               counters.message_reads_from_disk);
  text.counter("chain_requests_total", "Requests for blocks.", counters.chain_requests);
  text.counter("admin_requests_total", "Admin requests.", counters.admin_requests);
  write_counters(text, "replies_total", "Replies to clients, by outcome.", "outcome",
                 counters.replies);
  text.counter("blocks_applied_total", "Blocks applied.", counters.blocks_applied);
  text.counter("commands_applied_total", "Commands in these blocks.", counters.commands_applied);
  text.counter("catch_up_blocks_sent_total", "Blocks sent to peers that were behind.",
               counters.catch_up_blocks_sent);
  text.counter("catch_up_blocks_received_total", "Blocks received while behind.",
               counters.catch_up_blocks_received);
  write_counters(text, "messages_total", "Messages, by kind of connection and direction.", "kind",
                 {{"client_in", counters.client_messages_in},
                  {"client_out", counters.client_messages_out},
                  {"peer_in", counters.peer_messages_in},
                  {"peer_out", counters.peer_messages_out}});
  write_counters(text, "bytes_total", "Bytes of messages, by direction.", "direction",
                 {{"received", report.bytes_received}, {"sent", report.bytes_sent}});
  write_counters(text, "dropped_messages_total", "Messages dropped, by reason.", "reason",
                 report.dropped);
  write_counters(text, "malformed_messages_total", "Messages refused as malformed, by reason.",
                 "reason", report.malformed);
  write_counters(text, "http_requests_total", "HTTP requests, by path.", "path",
                 report.http_requests);
  text.counter("repairs_total", "How often history was quarantined and fetched again.",
               counters.repairs);
  text.counter("wake_ups_total", "Iterations of the event loop.", counters.wake_ups);
}

void write_storage(MetricsText& text, const Report& report) {
  const LogReport& log = report.log;
  text.counter("log_records_total", "Records written to the log.", log.records);
  text.counter("log_bytes_total", "Bytes written to the log.", log.bytes);
  text.counter("block_bytes_total", "Bytes written to the block files.", report.block_bytes);
  text.gauge("disk_full", "1 if the node has no room for writes.", report.status.disk_full);
  text.gauge("disk_at_reserve", "1 if writes are refused because this disk is at its reserve.",
             report.status.disk_at_reserve);
  text.gauge("disk_stop_bytes", "Free space of the disk below which writes are refused.",
             report.disk_reserve.stop_bytes);
  text.gauge("directory_deleted", "1 if the data directory or the log was deleted or moved.",
             report.directory_deleted);
  text.gauge("disk_stalled", "1 if the thread of the log or the blocks is stalled.",
             log.is_disk_stalled());
  text.gauge("disk_wait_seconds", "The longer wait of the threads of the log and the blocks.",
             std::chrono::duration<double>(log.disk_wait).count());
  text.gauge("derives_history", "1 while the node derives the history of its older blocks.",
             report.derives_history);
  text.gauge("lost_writes", "1 if the node keeps blocks that the majority lacks.",
             report.lost_writes.through > Height(0));
  const auto& checkpoint = report.status.checkpoint;
  text.gauge("checkpoint_height", "Newest checkpoint that matches this node's state.",
             checkpoint ? checkpoint->checkpoint.height.value() : 0);
  text.gauge("first_block", "Height of the oldest block that is not pruned.",
             report.first_block.value());
  text.gauge("history_bytes", "Size of the block files that are not pruned.",
             report.disk.block_bytes);
  text.gauge("growth_bytes_per_day", "Growth of the blocks and their index; 0 in the first hour.",
             report.growth_per_day);
  const Counters& counters = report.counters;
  text.counter("snapshots_written_total", "Snapshots written.", counters.snapshots_written);
  text.counter("snapshots_received_total", "Snapshots fetched from peers.",
               counters.snapshots_received);
  text.counter("snapshot_sent_bytes_total", "Bytes of snapshots sent to peers.",
               counters.snapshot_bytes_sent);
  text.counter("snapshot_failures_total", "Snapshots that could not be stored, or were lost.",
               counters.snapshot_failures);
  text.counter("pruning_failures_total", "Failed attempts to remove or archive old files.",
               counters.pruning_failures);
  net::Histogram syncs{.count = log.syncs, .seconds = log.seconds_total};
  for (const auto& [seconds, count] : log.latencies) syncs.buckets.emplace_back(seconds, count);
  text.begin_histogram("log_sync_seconds", "Duration of a write of the log with its sync.");
  text.histogram({}, syncs);
}

std::uint64_t unix_seconds(std::optional<Timestamp> time) {
  return time ? time->microseconds() / 1'000'000 : 0;
}

std::optional<double> ratio_of(std::optional<std::uint32_t> percent) {
  if (!percent) return std::nullopt;
  return *percent / 100.0;
}

void write_copies(MetricsText& text, const upkeep::Status& status) {
  using State = upkeep::Hole::State;
  text.begin_gauge("history_holes", "Ranges of the history that the node lacks or doubts.");
  for (const State state : {State::filling, State::waiting, State::lost, State::unconfirmed}) {
    text.sample({{"state", std::string(hole_state_name(state))}},
                std::ranges::count(status.holes, state, &upkeep::Hole::state));
  }
  write_gauge_if_known(text, "history_copies",
                       "Lowest number of nodes that hold a part of the history.", status.copies);
  write_gauge_if_known(text, "history_copied_ratio",
                       "Progress of a new node's copy of the history.",
                       ratio_of(status.copied_percent));
  text.gauge("has_last_copy", "1 if no peer is known to hold a part of this node's history.",
             status.has_last_copy);
  text.begin_gauge("peer_wrong", "1 if the peer sent history that this node refused.");
  for (const NodeId peer : status.wrong_peers) {
    text.sample({node_label("peer", peer)}, 1);
  }
  text.counter("files_repaired_total", "Files repaired in place.", status.counters.files_repaired);
  text.counter("repair_fetched_bytes_total", "Bytes fetched from peers to fill holes.",
               status.counters.bytes_fetched);
}

void write_kept_messages(MetricsText& text, const upkeep::Status& status) {
  using State = upkeep::KeptMessages::State;
  const upkeep::KeptMessages& messages = status.messages;
  text.gauge("kept_messages_missing", "1 if the node lacks kept messages that a peer may have.",
             messages.state == State::copying || messages.state == State::waiting);
  text.gauge("kept_messages_lost", "Kept messages that no node has any more.", messages.lost_count);
  text.begin_gauge("topic_lost_messages", "Kept messages of a topic that no node has any more.");
  for (const upkeep::KeptMessages::Loss& loss : messages.losses)
    text.sample({name_label("topic", loss.topic)}, loss.count);
  text.counter("carried_bytes_total", "Bytes of kept messages that it has moved as the leader.",
               status.counters.bytes_carried);
}

void write_chores(MetricsText& text, const upkeep::Status& status) {
  text.begin_gauge("upkeep_failing", "1 if the last attempt at this work failed.");
  text.sample({{"work", "snapshot"}}, !status.snapshot_error.empty());
  text.sample({{"work", "pruning"}}, !status.pruning_error.empty());
  text.sample({{"work", "carry"}}, !status.messages.carry_obstacle.empty());
  text.sample({{"work", "repair"}}, !status.repair_error.empty());
  text.sample({{"work", "scrub"}}, !status.scrub_error.empty());
  text.gauge("scrub_interval_seconds", "Time between two scrubs; 0 if the scrub is off.",
             seconds_of(status.scrub_interval.value_or(Duration::zero())));
  text.gauge("scrub_completed_timestamp_seconds", "End of the last scrub; 0 if there was none.",
             unix_seconds(status.scrub_completed));
  write_gauge_if_known(text, "scrub_progress_ratio", "Progress of the scrub that runs.",
                       ratio_of(status.scrub_percent));
  text.counter("scrub_bytes_total", "Bytes that scrubs have read.", status.counters.bytes_scrubbed);
  text.gauge("last_backup_timestamp_seconds", "Time of the last backup; 0 if there was none.",
             unix_seconds(status.last_backup));
}

void write_threads(MetricsText& text, const Report& report) {
  text.begin_gauge("thread_stalled", "1 if the thread has made no progress within its limit.");
  for (const watchdog::ThreadState& thread : report.threads) {
    text.sample({{"thread", std::string(thread.name)}}, thread.is_stalled());
  }
  text.begin_gauge("thread_wait_seconds",
                   "Time since the thread's last progress; 0 if it is idle.");
  for (const watchdog::ThreadState& thread : report.threads) {
    text.sample({{"thread", std::string(thread.name)}},
                std::chrono::duration<double>(thread.wait).count());
  }
  text.counter("dropped_log_lines_total", "Log lines that standard error did not take.",
               report.dropped_log_lines);
}

void write_mirror(MetricsText& text, const MirrorReport& mirror) {
  const kv::MirrorState& state = mirror.state;
  text.gauge("mirror_following", "1 if a process follows etcd without a problem.",
             mirror.problem().empty());
  text.gauge("mirror_lag_seconds",
             "Age of the newest state of etcd that the mirror is known to have.",
             mirror.lag_seconds());
  text.gauge("mirror_etcd_revision", "Newest revision of etcd that the mirror has heard of.",
             state.progress.etcd_revision.value());
  text.gauge("mirror_gaps", "Gaps in the history of the mirror.", state.gaps.all.size() - 1);
  const kv::Gap& last = state.gaps.all.back();
  text.gauge("mirror_gap_timestamp_seconds", "End of the last gap; 0 if there is none.",
             unix_seconds(last.is_first_copy() ? Timestamp() : std::min(last.ended, mirror.now)));
  text.gauge("mirror_differs", "1 if etcd contradicts the mirror.", state.differs());
  text.gauge("mirror_compared_timestamp_seconds",
             "Last comparison of all keys; 0 if there is none.",
             unix_seconds(state.comparison.value_or(kv::MirrorComparison()).time));
}

void write_resources(MetricsText& text, const Resources& resources) {
  text.gauge("open_descriptors", "Open file descriptors.", resources.open_descriptors);
  text.gauge("descriptors_max", "Limit of open file descriptors.", resources.descriptors_max);
  text.gauge("memory_bytes", "Resident memory of the process.", resources.memory_bytes);
  text.gauge("disk_free_bytes", "Free space of the disk that holds the data.",
             resources.disk_free_bytes);
}

}  // namespace

std::string metrics_text(const Report& report) {
  MetricsText text("paxledger_");
  write_identity(text, report);
  write_consensus(text, report.status, !not_ready_because(report).has_value());
  write_peers(text, report.status);
  write_state(text, report);
  write_topics(text, report.topics);
  write_groups(text, report.topics);
  write_traffic(text, report);
  write_storage(text, report);
  write_copies(text, report.upkeep);
  write_kept_messages(text, report.upkeep);
  write_chores(text, report.upkeep);
  if (report.mirror) write_mirror(text, *report.mirror);
  if (report.mirror_disk) {
    text.gauge("mirror_disk_stop_bytes", "Free space of the disk at which the mirror stops.",
               report.mirror_disk->stop_bytes);
  }
  write_threads(text, report);
  write_resources(text, report.resources);
  return text.take();
}

}  // namespace paxledger::node
