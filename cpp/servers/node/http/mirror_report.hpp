// What a node reports about the etcd that its cluster mirrors.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "core/kv/mirror/mirror_state.hpp"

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

}  // namespace paxledger::node
