// A node's answer to the admin request `status` (docs/reference/http.md), parsed once.
//
// servers/node/http/report.cpp writes the JSON. This file has the fields that C++ code reads;
// commands that print a status pass the node's own text on, so that no field of another release is
// lost.
//
// Nodes of older releases answer less. A field that is missing or has another type keeps its
// default. Where a reader must tell "unknown" from "no" or 0, the member is optional. Times are
// texts of one width in UTC, so they compare as texts.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace paxledger::client {

// The cluster versions that a node reports. A program that reports none has version 1.
struct ReportedVersions {
  std::uint32_t program = 1;  // The program knows none above this one.
  std::uint32_t allowed = 1;  // The configuration allows none above this one.
  std::uint32_t cluster = 1;
};

// A node reports these fields both of itself and of each peer.
struct NodeBasics {
  std::uint32_t node = 0;
  std::uint64_t height = 0;
  std::string head;
  bool non_voting = false;
  std::optional<bool> disk_full;
  bool disk_at_reserve = false;
  std::optional<bool> preferred;  // as the leader
  std::optional<ReportedVersions> versions;

  [[nodiscard]] bool has_full_disk() const { return disk_full == true; }
  [[nodiscard]] bool is_preferred() const { return preferred == true; }
};

// A node knows this of a peer from its heartbeats.
struct PeerView : NodeBasics {
  std::optional<bool> heard;
  bool conflicting = false;
  std::string holdup;              // why data for the peer gets no timely answer
  bool says_data_is_lost = false;  // The peer's large packets do not reach the reporting node.
  std::map<std::string, std::uint64_t> sent;  // messages sent to the peer, by kind

  [[nodiscard]] bool is_heard() const { return heard == true; }
  // Whether heartbeats reach the peer, and large packets do not.
  [[nodiscard]] bool loses_data() const { return holdup == "lost_data"; }
  // Whether large packets are lost in either direction.
  [[nodiscard]] bool has_lossy_link() const { return loses_data() || says_data_is_lost; }
};

struct NodeStatus : NodeBasics {
  struct Hole {
    std::string part;
    std::string state;
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    std::string after;  // times around the hole; each is empty if unknown
    std::string before;
  };
  struct Scrub {
    std::optional<double> interval_s;  // missing if the scrub is off
    std::string completed;
    std::optional<std::uint32_t> percent;
    std::string error;
  };
  struct KeptMessages {
    struct Loss {
      std::string topic;
      std::uint64_t count = 0;
      std::uint64_t first = 0;
      std::uint64_t last = 0;
    };

    std::string state;  // unknown, complete, copying, waiting or lost
    std::optional<std::uint64_t> pin;
    std::uint64_t lost = 0;
    std::vector<Loss> losses;  // Only an administrator gets them.
    std::uint64_t cleanups = 0;
    std::string carry_obstacle;
  };
  struct Checkpoint {
    std::uint64_t height = 0;
    std::string state;
    std::vector<std::uint32_t> signers;
  };
  struct LogSync {
    std::vector<std::pair<double, std::uint64_t>>
        buckets;  // Each has a bound in seconds, and a count.
    double seconds = 0;
  };
  struct StalledThread {
    std::string name;
    std::uint64_t wait_ms = 0;

    // Tells whether `disk_stalled` reports it too.
    [[nodiscard]] bool stalls_disk() const { return name == "log" || name == "blocks"; }
  };
  struct LostWrites {
    std::uint64_t height = 0;
  };
  struct Mirror {
    struct Gap {
      std::uint64_t after = 0;
      std::uint64_t until = 0;
      std::string ended;
    };
    struct Comparison {
      std::string time;
      std::uint64_t revision = 0;
      std::uint64_t keys = 0;
      std::uint64_t differences = 0;
    };

    std::string from;
    double lag_s = 0;
    std::string problem;
    bool copying = false;
    bool differs = false;
    std::vector<Gap> gaps;
    std::optional<Comparison> comparison;
  };
  struct DiskLimit {
    std::uint64_t reserve_bytes = 0;
    std::uint64_t stop_bytes = 0;  // the free space at which the node or the mirror stops growing

    // Returns how far above `stop_bytes` the free space counts as low.
    [[nodiscard]] std::uint64_t margin_bytes() const {
      return std::max(reserve_bytes / 2, std::uint64_t{32} << 20);
    }
  };
  // What keeps the node from serving the topics of cluster version 6.
  struct TopicUpgrade {
    std::string stage;  // "listening", "held" or "converting"; empty if nothing does
    std::vector<std::string> old_clients;
  };
  struct Counters {
    std::uint64_t log_syncs = 0;
    std::uint64_t files_repaired = 0;
  };

  // Never fails. Text that is not a JSON object gives all defaults, and `is_parsed` is false.
  [[nodiscard]] static NodeStatus parse(std::string_view text);

  [[nodiscard]] bool is_ready() const { return ready == true; }
  // A node that only lacks kept messages serves, and is not ready.
  [[nodiscard]] bool is_serving() const { return is_ready() || serving; }
  [[nodiscard]] bool is_ready_leader() const { return is_serving() && role == "leader"; }
  [[nodiscard]] bool has_leader() const { return leader != 0; }
  [[nodiscard]] bool has_voter(std::uint32_t id) const;

  bool is_parsed = false;

  // --- The program ---
  std::string cluster;
  std::optional<std::string> version;
  std::uint64_t peer_protocol = 0;
  TopicUpgrade topic_upgrade;
  std::string signing_key;
  double uptime_s = 0;
  Counters counters;
  std::vector<StalledThread> stalled_threads;

  // --- Consensus ---
  std::string role;
  std::string ballot;
  std::uint32_t leader = 0;
  std::uint32_t detour = 0;  // the peer through which it reaches the leader, if it needs one
  std::uint32_t epoch = 0;
  std::vector<std::uint32_t> voters;
  std::vector<PeerView> peers;
  std::optional<bool> ready;
  std::string not_ready_reason;
  bool serving = false;
  bool hears_quorum = false;
  bool awaits_peers = false;
  std::uint64_t oldest_proposal_ms = 0;
  bool writes_stalled = false;

  // --- Its ports ---
  std::vector<std::string> refused_users;  // of its machine, such as "daq (1004)"

  // --- The replicated state ---
  std::uint64_t revision = 0;
  std::uint64_t keys = 0;
  std::uint64_t cluster_time_us = 0;
  std::uint64_t data_bytes = 0;
  std::uint64_t data_bytes_max = 0;
  std::optional<std::uint32_t> data_limit_node;
  bool data_full = false;
  std::uint64_t message_bytes = 0;
  std::uint64_t message_bytes_max = 0;
  std::optional<std::uint32_t> message_limit_node;
  std::optional<Checkpoint> checkpoint;
  std::optional<Mirror> mirror;

  // --- The disk ---
  std::optional<std::uint64_t> first_block;
  std::uint64_t snapshot = 0;
  std::uint64_t pruned = 0;
  std::string archive;
  std::uint64_t history_bytes = 0;
  std::uint64_t growth_bytes_per_day = 0;  // 0 until the node has measured for an hour
  std::optional<std::uint64_t> disk_free_bytes;
  std::optional<DiskLimit> disk_reserve;
  std::optional<DiskLimit> mirror_disk;
  bool directory_deleted = false;
  bool disk_stalled = false;
  bool disk_slow = false;
  std::uint64_t disk_wait_ms = 0;
  std::optional<LogSync> log_sync;

  // --- Damage ---
  bool repairing = false;
  std::string repair_reason;
  std::string damage;
  std::optional<LostWrites> lost_writes;

  // --- The upkeep ---
  std::vector<Hole> holes;
  KeptMessages kept_messages;
  std::optional<std::uint32_t> history_copies;
  std::optional<std::string> history_since;
  std::optional<std::uint32_t> copied_percent;
  std::optional<bool> has_last_copy;
  std::vector<std::uint32_t> wrong_peers;
  std::string snapshot_error;
  std::string pruning_error;
  std::string repair_error;
  Scrub scrub;
  std::optional<std::string> last_backup;
};

}  // namespace paxledger::client
