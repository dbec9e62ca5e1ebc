#include "core/kv/commands/owners.hpp"

#include <algorithm>

#include "core/kv/commands/front_lock.hpp"
#include "core/kv/commands/operations.hpp"
#include "core/kv/state_keys.hpp"

namespace paxledger::kv {

std::string RegisterFront::text(const TextContext& /*context*/) {
  return "register an etcd front";
}

CommandResult RegisterFront::run(WriteTransaction& transaction) {
  const std::string_view owner = transaction.owner();
  if (is_front_locked(transaction.tree(), owner)) return CommandResult::of({Reason::front_locked});
  transaction.put_state(owner_key(owner), encode_user(user_of_front(transaction.tree(), owner)));
  return {ErrorCode::ok, transaction.revision(), {}};
}

std::string_view RecordOwner::validate() const {
  return owner.size() > kOwnerBytesMax ? "the owner has at most 64 bytes" : "";
}

std::string RecordOwner::text(const TextContext& context) const {
  if (user.empty()) return "forget the owner " + context.show(owner);
  return "record the owner " + context.show(owner) + " as " +
         context.show(parse_user(user).value_or(User()).name);
}

CommandResult RecordOwner::run(WriteTransaction& transaction) const {
  if (!user.empty()) {
    transaction.put_state(owner_key(owner), user);
  } else if (transaction.find(std::string(kUserPrefix).append(owner))) {
    return {ErrorCode::compare_failed, transaction.revision(), {}};
  } else {
    transaction.remove_state(owner_key(owner));
    // The settings under the empty owner are those of all users without a prefix.
    if (!owner.empty()) transaction.remove_state(fronts_key(owner));
  }
  return {ErrorCode::ok, transaction.revision(), {}};
}

std::string_view MoveLeases::validate() const {
  const auto is_owner = [](std::string_view key) {
    return !key.empty() && key.size() <= kOwnerBytesMax;
  };
  return is_owner(owner) && is_owner(new_owner) ? "" : "expected two owners of 1 to 64 bytes";
}

std::string MoveLeases::text(const TextContext& context) const {
  return "move the leases of " + context.show(owner) + " to " + context.show(new_owner);
}

Fields MoveLeases::fields() const {
  return {{"owner", owner}, {"new_owner", new_owner}, {"lease", first.value()}};
}

Cost MoveLeases::cost(const Leases* all) {
  const std::size_t count = all == nullptr ? 0 : std::min(all->size(), kLeasesPerCommandMax);
  return {.steps = RenewLeases::kStepsEach * count};
}

CommandResult MoveLeases::run(WriteTransaction& transaction) const {
  const KeyRange records{numbered_key(kLeasePrefix, first.value()),
                         KeyRange::of_prefix(kLeasePrefix).to};
  std::vector<LeaseId> owned;
  LeaseId next;
  std::size_t seen = 0;
  for (auto cursor = transaction.tree().walk(records); const auto entry = cursor.next(); ++seen) {
    const LeaseId id(number_of(entry->key));
    if (seen == kLeasesPerCommandMax) {
      next = id;
      break;
    }
    if (parse_lease(entry->value).value_or(Lease()).owner == owner) owned.push_back(id);
  }
  for (const LeaseId id : owned) transaction.give_lease(id, new_owner);

  std::string result;
  append_le(result, next.value());
  append_le(result, std::uint64_t{owned.size()});
  return {ErrorCode::ok, transaction.revision(), SharedBytes(std::move(result))};
}

}  // namespace paxledger::kv
