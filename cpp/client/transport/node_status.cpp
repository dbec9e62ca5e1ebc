#include "client/transport/node_status.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <type_traits>

#include "base/json/numbers.hpp"
#include "base/json/text.hpp"

namespace paxledger::client {
namespace {

// Reads one JSON value. Each read() returns false, and leaves `out` alone, if the value has
// another type or is out of range.
class StatusReader {
 public:
  explicit StatusReader(const nlohmann::json& value) : value_(value) {}

  template <class Value>
  bool read(Value& out) const {
    if constexpr (std::is_same_v<Value, bool>) {
      if (!value_.is_boolean()) return false;
      out = value_.get<bool>();
    } else if constexpr (std::is_integral_v<Value>) {
      const auto number = json::to_unsigned<Value>(value_);
      if (!number) return false;
      out = *number;
    } else if constexpr (std::is_floating_point_v<Value>) {
      if (!value_.is_number()) return false;
      out = value_.get<Value>();
    } else if constexpr (std::is_same_v<Value, std::string>) {
      if (!value_.is_string()) return false;
      out = value_.get<std::string>();
    } else {
      if (!value_.is_object()) return false;
      read_fields(out);
    }
    return true;
  }

  template <class Value>
  bool read(std::optional<Value>& out) const {
    Value value{};
    if (!read(value)) return false;
    out = std::move(value);
    return true;
  }

  // Leaves out the items that have another type.
  template <class Item>
  bool read(std::vector<Item>& out) const {
    if (!value_.is_array()) return false;
    for (const nlohmann::json& each : value_) {
      if (!StatusReader(each).read(out.emplace_back())) out.pop_back();
    }
    return true;
  }

  bool read(std::pair<double, std::uint64_t>& out) const {
    if (!value_.is_array() || value_.size() < 2) return false;
    StatusReader(value_[0]).read(out.first);
    StatusReader(value_[1]).read(out.second);
    return true;
  }

 private:
  // Inlining this at each of its many calls would only lengthen the build.
  template <class Value>
  [[gnu::noinline]] void field(const char* name, Value& out) const {
    const auto found = value_.find(name);
    if (found != value_.end()) StatusReader(*found).read(out);
  }

  void read_fields(std::map<std::string, std::uint64_t>& out) const {
    for (auto each = value_.begin(); each != value_.end(); ++each) {
      StatusReader(*each).read(out[each.key()]);
    }
  }

  void read_fields(ReportedVersions& out) const {
    field("program", out.program);
    field("allowed", out.allowed);
    field("cluster", out.cluster);
  }

  void read_fields(NodeStatus::TopicUpgrade& out) const {
    field("stage", out.stage);
    field("old_clients", out.old_clients);
  }

  void read_fields(NodeStatus::Hole& out) const {
    field("part", out.part);
    field("state", out.state);
    field("first", out.first);
    field("last", out.last);
    field("after", out.after);
    field("before", out.before);
  }

  void read_fields(NodeStatus::Scrub& out) const {
    field("interval_s", out.interval_s);
    field("completed", out.completed);
    field("percent", out.percent);
    field("error", out.error);
  }

  void read_fields(NodeStatus::KeptMessages::Loss& out) const {
    field("topic", out.topic);
    field("count", out.count);
    field("first", out.first);
    field("last", out.last);
  }

  void read_fields(NodeStatus::KeptMessages& out) const {
    field("state", out.state);
    field("pin", out.pin);
    field("lost", out.lost);
    field("losses", out.losses);
    field("cleanups", out.cleanups);
    field("carry_obstacle", out.carry_obstacle);
  }

  void read_fields(NodeStatus::Checkpoint& out) const {
    field("height", out.height);
    field("state", out.state);
    field("signers", out.signers);
  }

  void read_fields(NodeStatus::LogSync& out) const {
    field("buckets", out.buckets);
    field("seconds", out.seconds);
  }

  void read_fields(NodeStatus::StalledThread& out) const {
    field("name", out.name);
    field("wait_ms", out.wait_ms);
  }

  void read_fields(NodeStatus::LostWrites& out) const { field("height", out.height); }

  void read_fields(NodeStatus::Mirror::Gap& out) const {
    field("after", out.after);
    field("until", out.until);
    field("ended", out.ended);
  }

  void read_fields(NodeStatus::Mirror::Comparison& out) const {
    field("time", out.time);
    field("revision", out.revision);
    field("keys", out.keys);
    field("differences", out.differences);
  }

  void read_fields(NodeStatus::Mirror& out) const {
    field("from", out.from);
    field("lag_s", out.lag_s);
    field("problem", out.problem);
    field("copying", out.copying);
    field("differs", out.differs);
    field("gaps", out.gaps);
    field("comparison", out.comparison);
  }

  void read_fields(NodeStatus::DiskLimit& out) const {
    field("reserve_bytes", out.reserve_bytes);
    field("stop_bytes", out.stop_bytes);
  }

  void read_fields(NodeStatus::Counters& out) const {
    field("log_syncs", out.log_syncs);
    field("files_repaired", out.files_repaired);
  }

  void read_fields(PeerView& out) const {
    read_basics(out);
    field("heard", out.heard);
    field("conflicting", out.conflicting);
    field("holdup", out.holdup);
    field("says_data_is_lost", out.says_data_is_lost);
    field("sent", out.sent);
  }

  void read_fields(NodeStatus& out) const {
    read_basics(out);
    read_program(out);
    read_consensus(out);
    read_state(out);
    read_disk(out);
    read_damage(out);
    read_upkeep(out);
  }

  void read_basics(NodeBasics& out) const {
    field("node", out.node);
    field("height", out.height);
    field("head", out.head);
    field("non_voting", out.non_voting);
    field("disk_full", out.disk_full);
    field("disk_at_reserve", out.disk_at_reserve);
    field("preferred", out.preferred);
    field("versions", out.versions);
  }

  void read_program(NodeStatus& out) const {
    field("cluster", out.cluster);
    field("version", out.version);
    field("peer_protocol", out.peer_protocol);
    field("topic_upgrade", out.topic_upgrade);
    field("signing_key", out.signing_key);
    field("uptime_s", out.uptime_s);
    field("counters", out.counters);
    field("stalled_threads", out.stalled_threads);
  }

  void read_consensus(NodeStatus& out) const {
    field("role", out.role);
    field("ballot", out.ballot);
    field("leader", out.leader);
    field("detour", out.detour);
    field("epoch", out.epoch);
    field("voters", out.voters);
    field("peers", out.peers);
    field("ready", out.ready);
    field("not_ready_reason", out.not_ready_reason);
    field("serving", out.serving);
    field("hears_quorum", out.hears_quorum);
    field("awaits_peers", out.awaits_peers);
    field("oldest_proposal_ms", out.oldest_proposal_ms);
    field("writes_stalled", out.writes_stalled);
    field("refused_users", out.refused_users);
  }

  void read_state(NodeStatus& out) const {
    field("revision", out.revision);
    field("keys", out.keys);
    field("cluster_time_us", out.cluster_time_us);
    field("data_bytes", out.data_bytes);
    field("data_bytes_max", out.data_bytes_max);
    field("data_limit_node", out.data_limit_node);
    field("data_full", out.data_full);
    field("message_bytes", out.message_bytes);
    field("message_bytes_max", out.message_bytes_max);
    field("message_limit_node", out.message_limit_node);
    field("checkpoint", out.checkpoint);
    field("mirror", out.mirror);
  }

  void read_disk(NodeStatus& out) const {
    field("first_block", out.first_block);
    field("snapshot", out.snapshot);
    field("pruned", out.pruned);
    field("archive", out.archive);
    field("history_bytes", out.history_bytes);
    field("growth_bytes_per_day", out.growth_bytes_per_day);
    field("disk_free_bytes", out.disk_free_bytes);
    field("disk_reserve", out.disk_reserve);
    field("mirror_disk", out.mirror_disk);
    field("directory_deleted", out.directory_deleted);
    field("disk_stalled", out.disk_stalled);
    field("disk_slow", out.disk_slow);
    field("disk_wait_ms", out.disk_wait_ms);
    field("log_sync", out.log_sync);
  }

  void read_damage(NodeStatus& out) const {
    field("repairing", out.repairing);
    field("repair_reason", out.repair_reason);
    field("damage", out.damage);
    field("lost_writes", out.lost_writes);
  }

  void read_upkeep(NodeStatus& out) const {
    field("holes", out.holes);
    field("kept_messages", out.kept_messages);
    field("history_copies", out.history_copies);
    field("history_since", out.history_since);
    field("copied_percent", out.copied_percent);
    field("has_last_copy", out.has_last_copy);
    field("wrong_peers", out.wrong_peers);
    field("snapshot_error", out.snapshot_error);
    field("pruning_error", out.pruning_error);
    field("repair_error", out.repair_error);
    field("scrub", out.scrub);
    field("last_backup", out.last_backup);
  }

  const nlohmann::json& value_;
};

}  // namespace

NodeStatus NodeStatus::parse(std::string_view text) {
  const auto value = json::parse<nlohmann::json>(text);
  NodeStatus status;
  status.is_parsed = StatusReader(value).read(status);
  return status;
}

bool NodeStatus::has_voter(std::uint32_t id) const {
  return std::ranges::find(voters, id) != voters.end();
}

}  // namespace paxledger::client
