// A snapshot of a node's state: the source of `status`, /status, /readyz and /metrics.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/watchdog/watchdog.hpp"
#include "core/engine/status.hpp"
#include "core/kv/topics/topic_list.hpp"
#include "disk/storage/disk/sync_counters.hpp"
#include "disk/upkeep/status.hpp"
#include "network/net/peers/peer_transport.hpp"
#include "servers/node/counters.hpp"
#include "servers/node/http/mirror_report.hpp"
#include "servers/node/resources.hpp"
#include "servers/node/service/old_clients.hpp"
#include "servers/node/storage/disk_growth.hpp"
#include "servers/node/storage/reserve_watch.hpp"

namespace paxledger::node {

// Durations of synced writes of the log, for /metrics.
struct LatencyBucket {
  double seconds = 0;       // upper bound, inclusive
  std::uint64_t count = 0;  // of this bucket alone
};
struct LogReport {
  std::uint64_t syncs = 0;
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  double seconds_total = 0;              // spent in writes and syncs
  std::vector<LatencyBucket> latencies;  // rising bounds; slower ones are syncs minus their sum
  Duration disk_wait{0};                 // the longer wait of the threads of the log and the blocks

  [[nodiscard]] bool is_disk_stalled() const { return disk_wait >= storage::kDiskStallLimit; }
};

// Blocks that this node had and the majority lacks (disk/storage/recovery/lost_blocks.hpp).
struct LostWrites {
  Height through;           // the highest of them; 0 if there is none
  bool is_copying = false;  // they are not all in lost files yet
  bool is_dismissing = false;
};

struct Report {
  std::string cluster;
  std::string version;
  std::string signing_key;  // a line of cluster.pub
  int process = 0;          // pid
  Duration uptime{0};
  ClusterTime cluster_time;
  engine::Status status;
  std::string damage;  // found on disk and not repaired yet
  LostWrites lost_writes;
  TopicUpgrade topic_upgrade;
  bool names_old_clients = false;  // The reader of the report may see them.
  bool derives_history = false;
  bool directory_deleted = false;  // `status.disk_full` is then set too
  bool keeps_messages = false;     // in its present state, which the upkeep may not have seen yet
  upkeep::Status upkeep;
  std::optional<MirrorReport> mirror;
  std::optional<DiskLimit> mirror_disk;  // also before the first copy
  DiskLimit disk_reserve;                // with the free space that writes need at present
  Counters counters;
  LogReport log;
  Height first_block;   // on disk; 0 while the directory is read again
  Height pruned;        // the block of the last kv::Prune that it has carried out
  std::string archive;  // may be empty
  DiskUse disk;
  std::uint64_t growth_per_day = 0;                // of the history on disk
  std::uint64_t block_bytes = 0;                   // written to the block files
  std::uint64_t pending_sends = 0;                 // log writes whose messages wait for the disk
  std::uint64_t client_requests = 0;               // unanswered requests of clients of this node
  std::uint64_t client_connections = 0;            // that have any
  std::uint64_t client_reply_bytes = 0;            // of replies that wait for clients to read
  std::map<std::string, std::uint64_t> dropped;    // messages, by reason
  std::map<std::string, std::uint64_t> malformed;  // received messages, by reason
  std::uint64_t bytes_sent = 0;
  std::uint64_t bytes_received = 0;
  std::map<std::string, std::uint64_t> http_requests;  // by path
  std::map<NodeId, net::MessageCounts> messages_sent;  // to each peer
  std::vector<kv::TopicStatus> topics;                 // the first page
  std::vector<std::string> refused_users;              // by the guard of its ports
  std::vector<watchdog::ThreadState> threads;
  std::uint64_t dropped_log_lines = 0;
  Resources resources;
};

// Says why this node does not serve, or does not count as a copy of the kept messages yet. Returns
// nothing if it is ready.
[[nodiscard]] std::optional<std::string> not_ready_because(const Report& report);

// Returns the JSON text of `status` and /status (docs/reference/http.md).
[[nodiscard]] std::string status_json(const Report& report);

// Returns the JSON text of `queue`: {"items": […]}.
[[nodiscard]] std::string queue_json(const std::vector<engine::QueuedItem>& items);

// Prometheus text exposition format 0.0.4.
[[nodiscard]] std::string metrics_text(const Report& report);

}  // namespace paxledger::node
