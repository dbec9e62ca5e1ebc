// Checks of what nodes say about each other.
#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "core/ledger/block.hpp"
#include "sim/world/describe.hpp"
#include "sim/world/world_node.hpp"

namespace paxledger::sim {

void World::report_violation(const Node& n, const std::string& text) {
  const std::size_t colon = text.find(": ");
  if (colon == std::string::npos) return;
  safety_.violated(text.substr(0, colon), n.id, text.substr(colon + 2));
}

void World::check_promptness(const Node& n, bool led) {
  const engine::Role role = n.replica->role();
  if (led && role == engine::Role::leader) {
    report_violation(n, promptness_.leads(n.id, n.replica->promised(), local_now(n)));
  }
  if (role == engine::Role::candidate) {
    report_violation(n, promptness_.runs(n.id, n.replica->promised(), local_now(n)));
  }
}

PromptnessCheck::State World::standing(const Node& n) {
  return {n.replica->promised(), n.replica->role() == engine::Role::leader,
          n.replica->non_voting()};
}

std::uint64_t World::value_bytes_of(const engine::Persist& write) {
  std::uint64_t bytes = 0;
  for (const auto& record : write.records) {
    const auto* accept = std::get_if<paxos::AcceptRecord>(&record);
    if (accept != nullptr) bytes += accept->value.size();
  }
  return bytes;
}

void World::check_backlog(const Node& n, const engine::Persist& write) {
  const auto last = std::find_if(write.records.rbegin(), write.records.rend(), [](const auto& r) {
    return std::holds_alternative<paxos::AcceptRecord>(r);
  });
  const std::uint64_t last_bytes =
      last == write.records.rend() ? 0 : std::get<paxos::AcceptRecord>(*last).value.size();
  report_violation(n, promptness_.waits(n.id, value_bytes_of(write), last_bytes, local_now(n)));
}

// A node that claims to be complete may be needed when another one loses its disk.
void World::check_repair(const Node& n) {
  if (n.disk.synced() >= n.needs) return;
  const auto status = n.replica->status(local_now(n));
  if (!status.non_voting && n.replica->applied().height() < n.votes_from) {
    safety_.violated("repair", n.id,
                     "votes, but neither its log nor its blocks have its votes up to height " +
                         std::to_string(n.votes_from.value()));
  }
  if (status.non_voting || status.repairing) return;
  safety_.violated("repair", n.id,
                   "says that it repairs nothing, but of the blocks up to height " +
                       std::to_string(n.needs.value()) + " that it lacked, those above " +
                       std::to_string(n.disk.synced().value()) + " are not durable");
}

// An error notice means that another node did what no correct node does. Nodes report their own
// errors in other ways.
void World::note_notice(Node& n, const engine::Notice& notice) {
  static constexpr const char* kLevels[] = {"info", "warning", "error"};
  note({.kind = Event::Kind::notice, .node = n.id}, [&] {
    return name(n.id) + " " + kLevels[static_cast<std::size_t>(notice.level)] + ": " + notice.text;
  });
  if (notice.level == engine::Notice::Level::error && !accusations_allowed_) {
    safety_.violated("accusation", n.id, "accuses a correct node: " + notice.text);
  }
}

bool World::forged(NodeId id) const {
  return node(id).forged;
}

}  // namespace paxledger::sim
