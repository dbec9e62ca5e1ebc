// The settings of a replica.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/ids.hpp"
#include "base/tuning.hpp"
#include "core/paxos/membership.hpp"

namespace paxledger::engine {

struct Settings {
  NodeId self;
  Incarnation incarnation = kFirstIncarnation;
  ClusterId cluster;
  Timing timing;
  Limits limits;
  std::uint8_t work_bits = 0;             // proof of work in blocks that this node proposes
  Version program_version = kVersionMin;  // the highest cluster version that the replica knows
  Version allowed_version{UINT32_MAX};    // it lets the cluster rise no higher
  Duration reconnect_time{0};             // within which a running peer connects after a start
  std::uint64_t history_bytes_max = UINT64_MAX;  // the setting `history`, if it is a size
  // Nodes that share a clock then wake together, which costs an idle machine much less.
  bool aligns_heartbeats = false;
  bool is_preferred = false;  // the setting `prefer_leader` names this node
  // A new cluster numbers its sessions and leases above it. Without one, the replica draws it.
  std::optional<std::uint64_t> id_base;

  // The next heartbeat is never more than one interval away.
  [[nodiscard]] Instant next_heartbeat(Instant now) const {
    const Duration interval = timing.heartbeat_interval;
    return now + (aligns_heartbeats ? interval - now.since_origin() % interval : interval);
  }

  // How long the oldest proposal may make no progress before the leader gives way.
  [[nodiscard]] Duration stall_timeout() const {
    return std::max(3 * timing.election_timeout, 8 * timing.resend_interval);
  }

  // How long after a start a peer may be silent although it runs.
  [[nodiscard]] Duration peers_max_wait() const {
    return std::max(3 * timing.election_timeout, reconnect_time);
  }
};

}  // namespace paxledger::engine
