#include "core/kv/key_range.hpp"

#include <algorithm>
#include <utility>

#include "core/kv/user.hpp"

namespace paxledger::kv {

KeyRange KeyRange::of_key(std::string_view key) {
  return {std::string(key), std::string(key) + '\0'};
}

KeyRange KeyRange::of_prefix(std::string_view prefix) {
  std::string end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!end.empty()) ++end.back();
  return {std::string(prefix), std::move(end)};
}

bool KeyRange::is_within(std::string_view prefix) const {
  const std::string end = of_prefix(prefix).to;
  return from.starts_with(prefix) && (end.empty() || (!to.empty() && to <= end));
}

KeyRange KeyRange::intersection(const KeyRange& other) const {
  return {std::max(from, other.from), other.to.empty() || !ends_after(other.to) ? to : other.to};
}

std::vector<KeyRange> KeyRange::visible_parts() const {
  if (is_empty()) return {};
  if (is_system_key(from) || (!to.empty() && to <= kSystemPrefix)) return {*this};
  const KeyRange system = of_prefix(kSystemPrefix);
  std::vector parts{intersection({{}, system.from}), intersection({system.to, {}})};
  std::erase_if(parts, [](const KeyRange& part) { return part.is_empty(); });
  return parts;
}

}  // namespace paxledger::kv
