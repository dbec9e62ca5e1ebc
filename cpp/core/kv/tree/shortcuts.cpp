#include "core/kv/tree/shortcuts.hpp"

namespace paxledger::kv {
namespace {

constexpr std::size_t kShortcutBytes = 112;  // without its prefix

}  // namespace

Shortcuts::Iterator Shortcuts::longest_prefix(std::string_view key) const {
  auto& targets = table_->targets;
  for (auto at = targets.upper_bound(key); at != targets.begin(); at = targets.upper_bound(key)) {
    --at;
    if (key.starts_with(at->first)) return at;
    key = key.substr(0, first_difference(key, at->first) / kBitsPerKeyByte);
  }
  return targets.end();
}

const TreeNode* Shortcuts::find(std::string_view key) const {
  if (empty()) return nullptr;
  const auto found = longest_prefix(key);
  return found == table_->targets.end() ? nullptr : found->second.node;
}

const TreeNode* Shortcuts::begin_change(std::string_view key, unsigned position) {
  while (!empty()) {
    const auto found = longest_prefix(key);
    if (found == table_->targets.end()) break;
    const auto& [prefix, target] = *found;
    if (target.open_in == table_->generation && prefix.size() < position / kBitsPerKeyByte) {
      return target.node;
    }
    key = key.substr(0, prefix.size());
    table_->bytes -= kShortcutBytes + prefix.size();
    table_->targets.erase(found);
    if (table_->targets.empty()) table_.reset();
  }
  return nullptr;
}

void Shortcuts::add(std::string_view key, const TreeNode* node, bool is_open,
                    std::uint64_t bytes_max) {
  if (empty() || table_->bytes > bytes_max) table_ = std::make_unique<Table>();
  const std::string_view prefix = key.substr(0, node->position() / kBitsPerKeyByte);
  const Target target{node, is_open ? table_->generation : 0};
  if (table_->targets.insert_or_assign(std::string(prefix), target).second) {
    table_->bytes += kShortcutBytes + prefix.size();
  }
}

}  // namespace paxledger::kv
