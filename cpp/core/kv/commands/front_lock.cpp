#include "core/kv/commands/front_lock.hpp"

#include "base/byte_reader.hpp"
#include "core/kv/commands/fronts.hpp"
#include "core/kv/commands/owners.hpp"

namespace paxledger::kv {
namespace {

std::optional<User> user_stored_at(const Tree& tree, const std::string& key) {
  const auto entry = tree.find(key);
  return entry ? parse_user(entry->value) : std::nullopt;
}

std::string_view confining_prefix(const User& user) {
  return user.is_confined() ? std::string_view(user.prefix) : std::string_view();
}

bool is_new_user(const Tree& tree, std::string_view key, const User& user) {
  const auto recorded = user_stored_at(tree, owner_key(key));
  if (recorded && confining_prefix(*recorded) == confining_prefix(user)) return false;
  const auto settings = tree.find(fronts_key(key));
  return key.empty() || !settings || are_protected(settings->value);
}

}  // namespace

// Settings are protobuf with rising fields, so the first two fields are enough.
bool are_protected(std::string_view settings) {
  constexpr std::uint64_t kRevisionTag = 8;
  constexpr std::uint64_t kUserTag = 26;
  constexpr std::uint64_t kRoleTag = 34;
  constexpr std::uint64_t kAlarmTag = 42;
  if (settings.empty()) return false;
  ByteReader in(settings);
  std::uint64_t tag = in.varint();
  if (tag == kRevisionTag) {
    (void)in.varint();
    if (in.empty()) return in.failed();
    tag = in.varint();
  }
  return in.failed() || (tag != kUserTag && tag != kRoleTag && tag != kAlarmTag);
}

User user_of_front(const Tree& tree, std::string_view key) {
  return user_stored_at(tree, std::string(kUserPrefix).append(key))
      .value_or(User{.role = Role::admin});
}

std::optional<User> find_owner(const Tree& tree, std::string_view key) {
  auto user = user_stored_at(tree, std::string(kUserPrefix).append(key));
  return user ? user : user_stored_at(tree, owner_key(key));
}

bool share_keys(const User& one, const User& other) {
  return confining_prefix(one).starts_with(confining_prefix(other)) ||
         confining_prefix(other).starts_with(confining_prefix(one));
}

bool is_front_locked(const Tree& tree, std::string_view key) {
  const User user = user_of_front(tree, key);
  const auto own = tree.find(fronts_key(user.is_confined() ? key : ""));
  if (own && are_protected(own->value)) return false;
  if (!is_new_user(tree, key, user)) return false;

  const KeyRange all = KeyRange::of_prefix(kFrontsPrefix);
  for (auto cursor = tree.walk(all); const auto settings = cursor.next();) {
    if (!are_protected(settings->value)) continue;
    const auto owner = find_owner(tree, settings->key.substr(kFrontsPrefix.size()));
    if (!owner || share_keys(*owner, user)) return true;
  }
  return false;
}

}  // namespace paxledger::kv
