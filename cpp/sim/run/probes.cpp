#include "sim/run/probes.hpp"

#include "sim/world/describe.hpp"

namespace paxledger::sim {

void Probes::send(bool with_proof) {
  // A node forgets its requests when it installs a snapshot.
  std::erase_if(open_, [this](const auto& probe) {
    if (world_.is_open(probe.first)) return false;
    probed_.erase(probe.second);
    return true;
  });
  for (const NodeId node : world_.nodes()) {
    if (!world_.running(node) || !probed_.insert(node).second) continue;
    open_[world_.next_request()] = node;
    if (with_proof) {
      (void)world_.prove(node, {.range = kv::KeyRange::of_prefix("key"), .bytes_max = 1000},
                         kTimeout);
    } else {
      (void)world_.read(node, "key0", kv::Consistency::linearizable, kTimeout);
    }
  }
}

bool Probes::answered(const Answered& answered) {
  const auto probe = open_.extract(answered.request.key);
  if (probe.empty()) return false;
  const auto* result = std::get_if<kv::CommandResult>(&answered.reply.what);
  const bool has_served =
      result == nullptr || result->code == ErrorCode::ok || result->code == ErrorCode::not_found;
  if (!has_served) probed_.erase(probe.mapped());
  return true;
}

void Probes::forget(NodeId node) {
  probed_.erase(node);
  std::erase_if(open_, [node](const auto& probe) { return probe.second == node; });
}

bool Probes::serves(std::string* why) const {
  const auto& nodes = world_.nodes();
  for (const NodeId node : nodes) {
    if (world_.running(node)) continue;
    *why = "node " + name(node) + " is down";
    return false;
  }
  const auto first = world_.status(nodes.front());
  std::size_t leaders = 0;
  for (const NodeId node : nodes) {
    const auto status = world_.status(node);
    leaders += status.role == engine::Role::leader ? 1 : 0;
    if (status.non_voting || status.repairing) {
      *why = "node " + name(node) + " is non-voting or repairing";
    }
    if (!(status.head == first.head)) *why = "node " + name(node) + " is at another height";
  }
  if (leaders != 1) *why = std::to_string(leaders) + " nodes lead";
  if (!open_.empty() || probed_.size() != nodes.size()) *why = "a node does not serve reads";
  return why->empty();
}

}  // namespace paxledger::sim
