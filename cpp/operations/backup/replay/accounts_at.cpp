#include "operations/backup/replay/accounts_at.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/commands/front_lock.hpp"
#include "core/kv/commands/outcome.hpp"
#include "etcd/store/settings.hpp"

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

// Returns an owner with this prefix that has authentication on.
std::optional<std::string> protector_of_prefix(const kv::Tree& tree, const std::string& prefix) {
  for (const std::string& owner : owners_below(tree, kv::kFrontsPrefix)) {
    const auto user = kv::find_owner(tree, owner);
    if (user && user->prefix == prefix && has_protection(tree, owner)) return owner;
  }
  return std::nullopt;
}

// Does what `user remove` has done later, which leaves a record for the user's accounts.
void remove_later_removed_users(kv::Tree& state, const kv::Tree& last) {
  for (const std::string& key : owners_below(state, kv::kUserPrefix)) {
    if (has_user(last, key)) continue;
    if (state.find(kv::fronts_key(key))) {
      state.put({kv::owner_key(key), kv::encode_user(kv::user_of_front(state, key))});
    }
    state.remove(std::string(kv::kUserPrefix).append(key));
  }
}

// Returns the owner in `last` of the accounts that `owner` has in `state`. A new user with the same
// prefix may have adopted them.
std::optional<std::string> later_owner(const kv::Tree& state, const kv::Tree& last,
                                       const std::string& owner) {
  if (last.find(kv::fronts_key(owner))) return owner;
  const auto user = kv::find_owner(state, owner);
  return user ? protector_of_prefix(last, user->prefix) : std::nullopt;
}

std::optional<etcd::Settings> accounts_in(const kv::Tree& tree, std::string_view owner) {
  const auto settings = tree.find(kv::fronts_key(owner));
  return settings ? etcd::Settings::parse(settings->value) : std::nullopt;
}

// Removes the users of etcd fronts that were deleted later. Without root, nobody could administer a
// front, so that one stays.
void remove_later_removed_accounts(kv::Tree& state, const kv::Tree& last) {
  for (const std::string& owner : owners_below(state, kv::kFrontsPrefix)) {
    const auto heir = later_owner(state, last, owner);
    const auto later = heir ? accounts_in(last, *heir) : std::nullopt;
    auto accounts = accounts_in(state, owner);
    if (!accounts || !later) continue;
    const auto is_removed = [&later](const auto& user) {
      return user.first != etcd::Settings::kRoot && later->find_user(user.first) == nullptr;
    };
    if (std::erase_if(accounts->users, is_removed) == 0) continue;
    state.put({kv::fronts_key(owner), accounts->encode()});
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

void AccountsAt::write_into(kv::Tree& state) const {
  state.cut(kv::KeyRange::of_prefix(kv::kFrontsPrefix));
  for (auto cursor = settings_.seek({}); const auto entry = cursor.next();) state.put(*entry);
}

void keep_later_protection(kv::Tree& state, const kv::Tree& last, const Observer& observer) {
  remove_later_removed_users(state, last);
  remove_later_removed_accounts(state, last);
  bool takes_later_ones = false;
  for (const std::string& owner : owners_below(last, kv::kFrontsPrefix)) {
    if (!has_protection(last, owner) || has_protection(state, owner)) continue;
    const auto user = kv::find_owner(last, owner);
    if (!owner.empty() && !has_user(state, owner) && user) {
      if (protector_of_prefix(state, user->prefix)) continue;
      state.put({kv::owner_key(owner), kv::encode_user(*user)});
    }
    state.put(*last.find(kv::fronts_key(owner)));
    takes_later_ones = true;
  }
  if (takes_later_ones) {
    observer.note(
        "note: an etcd front got authentication after that moment; it keeps the accounts that it "
        "had at the end of the backup");
  }
}

}  // namespace paxledger::backup
