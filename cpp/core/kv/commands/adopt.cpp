#include "core/kv/commands/adopt.hpp"

#include <algorithm>
#include <map>

#include "core/kv/commands/compaction.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {
namespace {

struct AdoptedKeys {
  Revision after;
  std::vector<Entry> entries;
  bool is_whole = false;

  explicit AdoptedKeys(std::string_view body) {
    ByteReader in(body);
    after = in.id<Revision>();
    while (!in.empty()) entries.push_back(read_entry(in));
    is_whole = !in.failed();
  }
};

// Their times to live.
std::map<LeaseId, std::uint64_t> adopted_leases(std::string_view body) {
  std::map<LeaseId, std::uint64_t> leases;
  for (ByteReader in(body); !in.empty();) {
    const auto id = in.id<LeaseId>();
    leases[id] = in.number<std::uint64_t>();
  }
  return leases;
}

bool is_adopting(const WriteTransaction& transaction) {
  return !transaction.find(kCompactionPrefix) &&
         (transaction.revision() == Revision(0) || Origin::of(transaction.tree()).has_older_keys);
}

}  // namespace

Result<void> AdoptKeys::check() const {
  const AdoptedKeys keys(body);
  const auto is_valid = [this](const Entry& entry) {
    return entry.revision == revision && entry.is_plausible() && entry.key.size() <= kKeyBytesMax &&
           !is_system_key(entry.key);
  };
  const bool rises = std::ranges::adjacent_find(keys.entries, std::greater_equal(), &Entry::key) ==
                     keys.entries.end();
  if (keys.is_whole && keys.after < revision && revision <= kRaisedRevisionMax && rises &&
      std::ranges::all_of(keys.entries, is_valid)) {
    return {};
  }
  return Error{ErrorCode::bad_request, "command: expected the keys of a later revision"};
}

void AdoptKeys::accesses(const AccessVisitor& visit) const {
  for (const Entry& entry : AdoptedKeys(body).entries) {
    visit({.kind = KeyAccess::Kind::put,
           .key = entry.key,
           .value = entry.value,
           .lease = entry.lease});
  }
}

std::string AdoptKeys::text(const TextContext& context) const {
  const std::vector<Entry> entries = AdoptedKeys(body).entries;
  return "adopt " +
         (entries.size() == 1 ? context.show(entries[0].key)
                              : std::to_string(entries.size()) + " keys") +
         " at revision " + std::to_string(revision.value());
}

Fields AdoptKeys::fields() const {
  std::vector<Fields> keys;
  for (const Entry& entry : AdoptedKeys(body).entries) {
    keys.push_back({{"key", entry.key},
                    {"value", entry.value},
                    {"created", entry.created.value()},
                    {"version", entry.version},
                    {"lease", entry.lease.value()}});
  }
  return {{"revision", revision.value()}, {"keys", std::move(keys)}};
}

CommandResult AdoptKeys::run(WriteTransaction& transaction) const {
  const AdoptedKeys keys(body);
  const auto exists = [&](const Entry& entry) { return transaction.find(entry.key).has_value(); };
  if (!is_adopting(transaction) || keys.after != transaction.revision() ||
      keys.after != Origin::of(transaction.tree()).revision ||
      std::ranges::any_of(keys.entries, exists)) {
    return {ErrorCode::compare_failed, transaction.revision(), {}};
  }
  std::map<LeaseId, std::size_t> attached;
  for (const Entry& entry : keys.entries) {
    if (entry.lease != kNoLease) ++attached[entry.lease];
  }
  for (const auto& [lease, count] : attached) {
    if (const auto refusal = transaction.check_attach(lease, count))
      return CommandResult::of(*refusal);
  }
  transaction.adopt(revision, keys.entries);
  return {ErrorCode::ok, revision, {}};
}

std::string_view AdoptLeases::validate() const {
  const auto leases = adopted_leases(body);
  const bool is_valid =
      !leases.empty() && leases.size() <= kLeasesPerCommandMax && !leases.contains(kNoLease) &&
      body.size() == leases.size() * 2 * sizeof(std::uint64_t) &&
      std::ranges::all_of(leases, [](const auto& each) { return check_ttl(each.second).ok(); });
  return is_valid ? "" : "expected 1 to 4096 leases with their times to live";
}

std::string AdoptLeases::text(const TextContext& /*context*/) const {
  return "adopt " + std::to_string(adopted_leases(body).size()) + " leases";
}

Fields AdoptLeases::fields() const {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, ttl_ms] : adopted_leases(body)) ids.push_back(id.value());
  return {{"leases", std::move(ids)}};
}

// Does not check the revision, which the end of an adopted lease may have raised already.
CommandResult AdoptLeases::run(WriteTransaction& transaction) const {
  if (!is_adopting(transaction) && !transaction.is_mirror()) {
    return {ErrorCode::compare_failed, transaction.revision(), {}};
  }
  const auto leases = adopted_leases(body);
  const auto is_new = [&](const auto& each) {
    return !Leases::find(transaction.tree(), each.first);
  };
  const auto count = static_cast<std::size_t>(std::ranges::count_if(leases, is_new));
  if (const auto refusal = transaction.check_new_leases(count)) return CommandResult::of(*refusal);
  for (const auto& [id, ttl_ms] : leases) transaction.adopt_lease(id, ttl_ms);
  return {ErrorCode::ok, transaction.revision(), {}};
}

}  // namespace paxledger::kv
