// Adds the nodes that are new in the file to the voters, and removes those that it lacks
// (docs/decisions/0116).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "operations/local_cluster/edits/roster.hpp"
#include "operations/local_cluster/nodes/node_starter.hpp"

namespace paxledger::local_cluster {

// Precondition of all methods: the caller holds control.lock.
//
// Invariants:
//  1. The roster is stored before the step that it announces.
//  2. Voters are added only while every running node knows all of them.
//  3. A node is stopped for good only once it does not vote.
//  4. Without a roster, no node joins or leaves.
class Resize {
 public:
  // Which running nodes may be restarted, so that they learn of new ones.
  enum class Restarts : std::uint8_t {
    none,
    spare,  // only if the writes continue meanwhile
    all,
  };

  // `roster` is that of a survey, whose configuration `context` has.
  Resize(const Context& context, NodeProcesses& processes, std::optional<Roster> roster)
      : context_(context),
        processes_(processes),
        probe_(context, processes),
        has_roster_(roster.has_value()),
        roster_(std::move(roster).value_or(Roster())) {}

  // Returns the nodes that are new in the file, and no voters yet.
  [[nodiscard]] std::vector<NodeId> joining() const { return roster_.joining(); }
  // Returns the nodes of the roster that the file lacks.
  [[nodiscard]] std::vector<NodeId> leaving() const { return roster_.leaving_ids(); }
  // Returns those, and all others that run or vote although the file lacks them.
  [[nodiscard]] std::vector<NodeId> surplus() const;
  // Returns the nodes of this machine that must run now.
  [[nodiscard]] std::vector<NodeId> nodes_to_start(bool with_joining) const;

  // Stores the roster. This must precede the first start of a new node.
  void announce() const;
  // Gives the joining nodes, which must have been started, their votes. Returns why that has to
  // wait, or an empty text.
  [[nodiscard]] Result<std::string> grow(Restarts restarts, Duration timeout);
  // Takes the votes of the surplus nodes, and stops them for good. After this and the next method,
  // the configuration is outdated.
  [[nodiscard]] Result<void> shrink(Duration timeout);
  // Stops those of `nodes` for good that are leaving and do not vote. Returns whether there were
  // any.
  [[nodiscard]] Result<bool> retire_spare(std::vector<NodeId> nodes);

 private:
  // Restarts the nodes that do not know the joining ones. Returns as grow() does.
  [[nodiscard]] Result<std::string> introduce(Restarts restarts, Duration timeout);
  [[nodiscard]] Result<void> take_votes(const std::vector<NodeId>& nodes, Duration timeout);
  [[nodiscard]] Result<void> retire(const std::vector<NodeId>& nodes);
  [[nodiscard]] Result<void> store_roster(const config::Configuration& cluster) const;
  [[nodiscard]] const config::Configuration& configuration() const {
    return context_.configuration();
  }

  const Context& context_;
  NodeProcesses& processes_;
  NodeProbe probe_;
  bool has_roster_;  // false if the file does not decide on the nodes
  Roster roster_;
};

}  // namespace paxledger::local_cluster
