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

std::string DataLimit::Limit::explain() const {
  return "the data has reached its limit: node " + std::to_string(node.value()) + " allows " +
         std::to_string(bytes >> 20) +
         " MiB; delete keys, or give that node more memory or a higher limits.data_bytes";
}

void DataLimit::report(const std::vector<NodeId>& voters, const Step& step) {
  const Limit limit = lowest(voters);
  const bool is_reached = limit.is_reached_by(step.applied.store().memory_bytes());
  if (std::exchange(is_reached_, is_reached) == is_reached) return;
  step.notice(is_reached ? Notice::Level::warning : Notice::Level::info,
              is_reached ? limit.explain() : "the data is below its limit again");
}

void DataLimit::hash_into(StateHasher& hasher) const {
  const auto& [limits, is_reached] = *this;
  hasher.add(limits, is_reached);
}

}  // namespace paxledger::engine
