#include "sim/checks/write_check.hpp"

#include <cstdlib>
#include <span>

namespace paxledger::sim {
namespace {

std::uint64_t stored_number(const std::optional<Model::Item>& item) {
  return item ? std::strtoull(item->value.c_str(), nullptr, 10) : 0;
}

}  // namespace

std::string WriteCheck::follow(const Model& model) {
  const std::size_t seen = std::exchange(changes_seen_, model.changes().size());
  for (const Model::Change& change : std::span(model.changes()).subspan(seen)) {
    if (!change.item) continue;
    const std::uint64_t added = stored_number(change.item) - stored_number(change.previous);
    if (change.key == kTransactionsKey && added != 1) {
      return "transaction: revision " + std::to_string(change.revision) +
             " overwrites a change that it has not read";
    }
    if (change.key != kSumKey && !change.key.starts_with(kValuesPrefix)) continue;
    const std::uint64_t number = change.key == kSumKey ? added : stored_number(change.item);
    const auto [first, is_new] = revisions_.emplace(number, change.revision);
    if (is_new) continue;
    return "exactly-once: write " + std::to_string(number) + " took effect at the revisions " +
           std::to_string(first->second) + " and " + std::to_string(change.revision);
  }
  return {};
}

std::string WriteCheck::succeeded(std::uint64_t number, std::uint64_t revision) const {
  const auto found = revisions_.find(number);
  if (found != revisions_.end() && found->second == revision) return {};
  return "outcome: write " + std::to_string(number) + " succeeded, but has not made revision " +
         std::to_string(revision);
}

std::string WriteCheck::check_refused() const {
  for (const std::uint64_t number : refused_) {
    if (!revisions_.contains(number)) continue;
    return "outcome: write " + std::to_string(number) + " made revision " +
           std::to_string(revisions_.at(number)) +
           ", although its client said that nothing was written";
  }
  return {};
}

}  // namespace paxledger::sim
