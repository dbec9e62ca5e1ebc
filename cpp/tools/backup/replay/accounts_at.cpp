#include "tools/backup/replay/accounts_at.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/commands/front_lock.hpp"
#include "core/kv/commands/outcome.hpp"

namespace paxledger::backup {
namespace {

// Returns the public keys that follow this prefix in the tree.
std::vector<std::string> owners_below(const kv::Tree& tree, std::string_view prefix) {
  std::vector<std::string> owners;
  const kv::KeyRange range = kv::KeyRange::of_prefix(prefix);
  for (auto cursor = tree.walk(range); const auto entry = cursor.next();) {
    owners.emplace_back(entry->key.substr(prefix.size()));
  }
  return owners;
}

bool has_protection(const kv::Tree& tree, std::string_view owner) {
  const auto settings = tree.find(kv::fronts_key(owner));
  return settings && kv::are_protected(settings->value);
}

bool has_user(const kv::Tree& tree, std::string_view owner) {
  return tree.find(std::string(kv::kUserPrefix).append(owner)).has_value();
}

// Returns whether an owner with this prefix has authentication on.
bool protects_prefix(const kv::Tree& tree, const std::string& prefix) {
  return std::ranges::any_of(owners_below(tree, kv::kFrontsPrefix), [&](const std::string& owner) {
    const auto user = kv::find_owner(tree, owner);
    return user && user->prefix == prefix && has_protection(tree, owner);
  });
}

// The restore brings back users that were removed later. Those that the owner of later accounts
// may have replaced count as new again, which locks their fronts.
void lock_replaced_users(kv::Tree& state, const kv::Tree& last, const kv::User& successor) {
  for (const std::string& key : owners_below(state, kv::kUserPrefix)) {
    if (has_user(last, key) || has_protection(state, key)) continue;
    if (!kv::share_keys(kv::user_of_front(state, key), successor)) continue;
    state.remove(kv::owner_key(key));
    state.remove(kv::fronts_key(key));
  }
}

}  // namespace

AccountsAt::AccountsAt(Revision wanted, const kv::Tree& first) : wanted_(wanted) {
  for (const std::string& owner : owners_below(first, kv::kFrontsPrefix)) {
    settings_.put(*first.find(kv::fronts_key(owner)));
  }
}

Result<void> AccountsAt::follow(const ledger::Block& block, std::string_view outcomes) {
  Revision revision = kv::revision_before(outcomes);
  if (revision > wanted_) return {};
  ASSIGN_OR_RETURN(commands, ledger::split_ops(block.ops.view(), block.header.op_count));
  ASSIGN_OR_RETURN(results, kv::decode_outcomes(outcomes));
  invariant(results.size() == commands.size(), "each command has an outcome");
  for (std::size_t i = 0; i < commands.size(); ++i) {
    const kv::Outcome& result = results[i];
    revision = std::max(revision, result.revision);
    if (revision > wanted_) break;
    if (result.code != ErrorCode::ok || result.repeated || result.changes > 0) continue;
    if (const auto command = kv::parse_command(commands[i])) apply(*command, revision);
  }
  return {};
}

void AccountsAt::apply(const kv::Command& command, Revision revision) {
  if (const auto* const change = command.as<kv::ConfigureFronts>()) {
    const bool opens =
        has_protection(settings_, change->owner) && !kv::are_protected(change->settings);
    if (revision < wanted_ || !opens)
      settings_.put({kv::fronts_key(change->owner), change->settings});
  } else if (const auto* const record = command.as<kv::RecordOwner>()) {
    const bool drops = record->user.empty() && !record->owner.empty();
    if (revision < wanted_ && drops) settings_.remove(kv::fronts_key(record->owner));
  }
}

void AccountsAt::write_into(kv::Tree& state, const kv::Tree& last, const Observer& observer) const {
  state.cut(kv::KeyRange::of_prefix(kv::kFrontsPrefix));
  for (auto cursor = settings_.seek({}); const auto entry = cursor.next();) state.put(*entry);

  bool takes_later_ones = false;
  for (const std::string& owner : owners_below(last, kv::kFrontsPrefix)) {
    if (!has_protection(last, owner) || has_protection(state, owner)) continue;
    const auto user = kv::find_owner(last, owner);
    if (!owner.empty() && !has_user(state, owner) && user) {
      if (protects_prefix(state, user->prefix)) continue;
      state.put({kv::owner_key(owner), kv::encode_user(*user)});
    }
    state.put(*last.find(kv::fronts_key(owner)));
    takes_later_ones = true;
  }
  // Lock users last, so that each user who took later settings above keeps them.
  for (const std::string& owner : owners_below(last, kv::kFrontsPrefix)) {
    if (!has_protection(last, owner)) continue;
    lock_replaced_users(state, last, kv::find_owner(last, owner).value_or(kv::User()));
  }
  if (takes_later_ones) {
    observer.note(
        "note: an etcd front got authentication after that revision; it keeps the accounts that it "
        "had at the end of the backup");
  }
}

}  // namespace paxledger::backup
