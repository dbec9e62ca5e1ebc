// What a node reports about the etcd that its cluster mirrors.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "core/kv/mirror/mirror_state.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::node {

struct MirrorReport {
  kv::MirrorState state;
  Timestamp now;

  // Returns nothing unless the tree is that of a mirror.
  [[nodiscard]] static std::optional<MirrorReport> of(const kv::Tree& tree, Timestamp now);

  // Returns why the mirror does not follow etcd, or an empty text.
  [[nodiscard]] std::string problem() const;
  [[nodiscard]] double lag_seconds() const;
  // Returns the member `mirror` of /status (docs/reference/http.md).
  [[nodiscard]] nlohmann::ordered_json json() const;
};

// How much of the node's disk a mirror must leave free.
struct MirrorDisk {
  std::uint64_t reserve_bytes = 0;
  std::uint64_t stop_bytes = 0;  // the reserve, and what the node may still write after a stop

  [[nodiscard]] static MirrorDisk of(const config::Configuration& configuration,
                                     std::uint64_t capacity_bytes, std::uint64_t data_bytes,
                                     std::uint64_t block_bytes);
};

}  // namespace paxledger::node
