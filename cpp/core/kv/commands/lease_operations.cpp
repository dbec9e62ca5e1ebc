// The operations of core/kv/commands/operations.hpp for leases.
#include <algorithm>

#include "core/kv/commands/operations.hpp"
#include "core/kv/leases/lease_key.hpp"

namespace paxledger::kv {
namespace {

// Else a renewal spends most of its time waiting for memory.
constexpr std::size_t kPrefetchedLeases = 32;

void prefetch_leases(const Tree& tree, std::span<const LeaseId> ids) {
  if (ids.size() == 1) return;
  ids = ids.first(std::min(ids.size(), kPrefetchedLeases));
  const std::vector<LeaseKey> keys(ids.begin(), ids.end());
  std::vector<std::string_view> views(keys.size());
  std::ranges::transform(keys, views.begin(), &LeaseKey::view);
  tree.prefetch(views);
}

std::string ids_text(std::string_view encoded, const TextContext& context) {
  const std::vector<LeaseId> ids = decode_lease_ids(encoded);
  const std::size_t shown = std::min(ids.size(), context.items_max);
  std::string text = ids.size() == 1 ? "lease" : "leases";
  for (std::size_t i = 0; i < shown; ++i) text += " " + std::to_string(ids[i].value());
  return shown == ids.size() ? text : text + " … " + std::to_string(ids.size() - shown) + " more";
}

}  // namespace

std::string_view GrantLease::validate() const {
  const bool is_id = chosen.size() == sizeof(LeaseId) && decode_lease_ids(chosen)[0] != kNoLease;
  return chosen.empty() || is_id ? "" : "expected the id of one lease, or none";
}

std::string GrantLease::text(const TextContext& context) const {
  return "grant " + (chosen.empty() ? "a lease" : ids_text(chosen, context)) + " for " +
         std::to_string(ttl_ms) + " ms";
}

Fields GrantLease::fields() const {
  Fields fields{{"ttl_ms", ttl_ms}};
  if (!chosen.empty()) fields.emplace_back("lease", decode_lease_ids(chosen)[0].value());
  return fields;
}

CommandResult GrantLease::run(WriteTransaction& transaction) const {
  const LeaseId id = chosen.empty() ? transaction.next_leases(1) : decode_lease_ids(chosen)[0];
  if (!transaction.is_free(id)) return {ErrorCode::compare_failed, {}, {}};
  if (const auto refusal = transaction.check_new_leases(1)) return CommandResult::of(*refusal);
  transaction.grant(id, ttl_ms, false, !chosen.empty());
  return {ErrorCode::ok, transaction.revision(), SharedBytes(encode_lease_ids({&id, 1}))};
}

std::string_view LeaseIds::validate() const {
  const bool is_list = !ids.empty() && ids.size() % sizeof(LeaseId) == 0 &&
                       ids.size() <= kLeasesPerCommandMax * sizeof(LeaseId);
  return is_list ? "" : "expected 1 to 4096 leases";
}

Fields LeaseIds::fields() const {
  std::vector<std::uint64_t> numbers;
  for (const LeaseId id : decode_lease_ids(ids)) numbers.push_back(id.value());
  return {{"leases", std::move(numbers)}};
}

std::string RenewLeases::text(const TextContext& context) const {
  return "renew " + ids_text(ids, context);
}

CommandResult RenewLeases::run(WriteTransaction& transaction) const {
  std::vector<std::pair<LeaseId, Lease>> found;
  std::vector<LeaseId> missing;
  const std::vector<LeaseId> all = decode_lease_ids(ids);
  found.reserve(all.size());
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (i % kPrefetchedLeases == 0) prefetch_leases(transaction.tree(), std::span(all).subspan(i));
    const LeaseId id = all[i];
    auto lease = Leases::find(transaction.tree(), id);
    if (const auto refusal = transaction.check_use(id, lease); refusal && lease) {
      return CommandResult::of(*refusal);
    }
    if (lease) {
      found.emplace_back(id, std::move(*lease));
    } else {
      missing.push_back(id);
    }
  }
  if (!std::ranges::is_sorted(all)) std::ranges::sort(found, {}, &std::pair<LeaseId, Lease>::first);
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (i == 0 || found[i].first != found[i - 1].first) {
      transaction.renew(found[i].first, std::move(found[i].second));
    }
  }
  return {ErrorCode::ok, {}, SharedBytes(encode_lease_ids(missing))};
}

std::string RevokeLease::text(const TextContext& /*context*/) const {
  return "revoke lease " + std::to_string(id.value());
}

CommandResult RevokeLease::run(WriteTransaction& transaction) const {
  const auto lease = Leases::find(transaction.tree(), id);
  if (const auto refusal = transaction.check_use(id, lease)) return CommandResult::of(*refusal);
  transaction.end_lease(id, *lease);
  return {ErrorCode::ok, transaction.revision(), {}};
}

std::string ExpireLeases::text(const TextContext& context) const {
  return "expire " + ids_text(ids, context);
}

CommandResult ExpireLeases::run(WriteTransaction& transaction) const {
  for (const LeaseId id : decode_lease_ids(ids)) transaction.expire_if_due(id);
  return {};
}

}  // namespace paxledger::kv
