// A fault of links as the user asks for it (fault_words.hpp), and the links that it affects.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "operations/local_cluster/fault_record.hpp"
#include "operations/local_cluster/node_names.hpp"

namespace paxledger::local_cluster {

struct LinkFault {
  enum class Kind : std::uint8_t {
    cut,
    reconnect,
    isolate,
    partition,
    delay,
    drop,
    duplicate,
    reorder,
  };
  // Forward is from an earlier group to a later one.
  enum class Direction : std::uint8_t { both, forward, backward };
  using Groups = std::vector<std::vector<std::string>>;

  Kind kind = Kind::cut;
  // Names of nodes: the groups of a partition, or else one or two ends with one name each. After a
  // single group or end, all other nodes are the second.
  Groups groups;
  Direction direction = Direction::both;
  Duration delay{0};
  Duration jitter{0};
  double probability = 0;
  std::uint64_t above_bytes = 0;  // of `drop`; 0: messages of any size

  // Returns the names of all groups.
  [[nodiscard]] std::vector<std::string> node_names() const;
  // Sets what this kind of fault changes, and leaves the link's other faults in place. `reconnect`
  // clears them all.
  void apply_to(LinkFaultSetting& link) const;
};

struct AffectedLinks {
  std::vector<NamedNodes> named;  // one for each of LinkFault::node_names()
  std::string ends;               // the groups without roles, such as "1 east" or "1 | 2 3"
  std::vector<std::pair<NodeId, NodeId>> links;  // from and to; each only once
};

// Errors: those of NodeNames::resolve(); bad_request or configuration if no link is affected.
// Only `isolate` may affect none, because nodes without others are isolated already.
[[nodiscard]] Result<AffectedLinks> find_links(const LinkFault& fault, const NodeNames& known);

}  // namespace paxledger::local_cluster
