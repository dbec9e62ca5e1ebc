#include "core/engine/writes/data_limit.hpp"

#include <algorithm>
#include <utility>

#include "core/kv/commands/command.hpp"
#include "core/kv/sessions/kept_values.hpp"
#include "core/kv/transactions/evaluation.hpp"

namespace paxledger::engine {
bool DataLimit::Limit::is_reached_by(std::uint64_t data_bytes) const {
  return bytes != 0 && data_bytes + std::min<std::uint64_t>(kv::kValueBytesMax, bytes / 8) > bytes;
}

std::uint64_t DataLimit::Limit::for_results() const {
  if (bytes == 0) return kv::KeptValues::kBytesMax;
  return std::clamp(bytes / 6, 2 * kv::kTransactionWorkMax.bytes, kv::KeptValues::kBytesMax);
}

std::string DataLimit::Limit::explain(std::uint64_t queue_reserve) const {
  std::string text =
      "the data has reached its limit: node " + std::to_string(node.value()) + " allows " +
      std::to_string(bytes >> 20) +
      " MiB; delete keys, or give that node more memory or a higher limits.data_bytes";
  if (queue_reserve == 0) return text;
  return text + ". New messages and groups must also leave " +
         std::to_string((queue_reserve + 1023) >> 10) +
         " KiB free for the failures of unfinished messages; finish or purge those";
}

DataLimit::Limit DataLimit::lowest(const std::vector<NodeId>& voters) const {
  Limit limit = own_;
  for (const auto& [node, bytes] : peers_) {
    const bool is_lower = limit.bytes == 0 || bytes < limit.bytes;
    if (is_lower && std::ranges::find(voters, node) != voters.end()) limit = {node, bytes};
  }
  return limit;
}

void DataLimit::hear(NodeId from, std::uint64_t bytes) {
  if (bytes != 0) peers_[from] = bytes;
}

void DataLimit::report(const std::vector<NodeId>& voters, const Step& step) {
  const Limit limit = lowest(voters);
  const bool is_reached = limit.is_reached_by(step.applied.store().memory_bytes());
  if (std::exchange(is_reached_, is_reached) == is_reached) return;
  step.notice(is_reached ? Notice::Level::warning : Notice::Level::info,
              is_reached ? limit.explain() : "the data is below its limit again");
}

void DataLimit::hash_into(StateHasher& hasher) const {
  const auto& [own, peers, is_reached] = *this;
  hasher.add(own.bytes, peers, is_reached);
}

}  // namespace paxledger::engine
