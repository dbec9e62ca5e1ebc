#include "servers/etcd/auth/rules.hpp"

#include <algorithm>

#include "servers/etcd/service/keys.hpp"

namespace paxledger::etcd {
namespace {

std::vector<kv::KeyRange> merged(std::vector<kv::KeyRange> ranges) {
  std::ranges::sort(ranges, {}, &kv::KeyRange::from);
  std::vector<kv::KeyRange> all;
  for (kv::KeyRange& each : ranges) {
    if (each.is_empty() || (!all.empty() && all.back().to.empty())) continue;
    if (all.empty() || all.back().to < each.from) {
      all.push_back(std::move(each));
    } else if (each.ends_after(all.back().to)) {
      all.back().to = std::move(each.to);
    }
  }
  return all;
}

}  // namespace

const Rules::Ranges& Rules::ranges_of(const Settings::User& user) const {
  const auto [found, is_new] = ranges_.try_emplace(&user);
  Ranges& ranges = found->second;
  if (!is_new) return ranges;
  for (const std::string& name : user.roles) {
    const auto role = settings_.roles.find(name);
    if (role == settings_.roles.end()) continue;
    for (const Permission& each : role->second) {
      const kv::KeyRange range = keys_of(each.key, each.range_end).range();
      const bool has_both = each.type == Permission::Type::read_write;
      if (has_both || each.type == Permission::Type::read) ranges[0].push_back(range);
      if (has_both || each.type == Permission::Type::write) ranges[1].push_back(range);
    }
  }
  for (auto& list : ranges) list = merged(std::move(list));
  return ranges;
}

const kv::KeyRange* Rules::allowed_range(std::string_view user, Permission::Type use,
                                         std::string_view key) const {
  const Settings::User* const found = settings_.find_user(user);
  if (found == nullptr) return nullptr;
  const auto& ranges = ranges_of(*found).at(static_cast<std::size_t>(use));
  const auto range = std::ranges::partition_point(
      ranges, [key](const kv::KeyRange& each) { return !each.ends_after(key); });
  return range != ranges.end() && range->contains(key) ? &*range : nullptr;
}

bool Rules::allow(std::string_view user, Permission::Type use, const kv::Keys& keys) const {
  const kv::KeyRange* const range = allowed_range(user, use, keys.from);
  if (range == nullptr) return false;
  return !keys.to || range->to.empty() || (!keys.to->empty() && *keys.to <= range->to);
}

}  // namespace paxledger::etcd
