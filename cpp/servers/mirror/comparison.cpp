#include "servers/mirror/comparison.hpp"

#include <fmt/format.h>

#include <map>
#include <set>

#include "base/try.hpp"
#include "client/keys/reads.hpp"
#include "servers/mirror/accounts.hpp"
#include "servers/mirror/key_pairs.hpp"
#include "servers/mirror/source.hpp"

namespace paxledger::mirror {
namespace {

std::string describe_difference(const KeyPair& pair) {
  invariant(pair.in_etcd || pair.in_mirror, "one side has the key");
  if (!pair.in_etcd) return "only in the mirror";
  if (!pair.in_mirror) return "only in etcd";
  if (pair.in_etcd->value != pair.in_mirror->value) return "another value";
  if (pair.in_etcd->lease != pair.in_mirror->lease) return "another lease";
  return "other revisions";
}

Result<Comparison> compare_keys(etcd::Client& etcd, client::Client& ledger, Revision revision) {
  constexpr std::size_t kExamplesMax = 10;
  ASSIGN_OR_RETURN(etcd_revision, etcd.revision());
  Comparison result{{.revision = revision}, etcd_revision};
  std::map<std::string, std::size_t> counts;
  const auto compare = [&](const KeyPair& pair) {
    ++result.keys;
    if (pair.in_etcd == pair.in_mirror) return Result<void>();
    ++result.differences;
    const std::string problem = describe_difference(pair);
    if (++counts[problem] <= kExamplesMax) {
      result.examples.push_back({std::string(pair.key()), problem});
    }
    return Result<void>();
  };
  // A restored etcd may not have reached the revision. The differences then show what it has lost.
  RETURN_IF_ERROR(
      visit_key_pairs(etcd, std::min(revision, etcd_revision), ledger, revision, compare));
  if (etcd_revision < revision && result.differences == 0) {
    return contradiction(fmt::format("it is back at revision {}", etcd_revision.value()));
  }
  return result;
}

Result<void> compare_count(etcd::Client& etcd, client::Client& ledger, Revision revision) {
  const std::string no_bound(1, '\0');
  ASSIGN_OR_RETURN(theirs, etcd.range({.key = no_bound,
                                       .range_end = no_bound,
                                       .revision = static_cast<std::int64_t>(revision.value()),
                                       .count_only = true}));
  const client::Outcome ours = client::await([&](const auto& done) {
    client::count(ledger, {}, kv::Consistency::linearizable, revision, {}, done);
  });
  if (!ours.ok()) return ours.error();
  if (ours.count == static_cast<std::uint64_t>(theirs.count)) return {};
  return contradiction(fmt::format("at revision {}, it has {} keys instead of {}", revision.value(),
                                   theirs.count, ours.count));
}

}  // namespace

Result<Comparison> compare_all(etcd::Client& etcd, client::Client& ledger,
                               config::DiskReserve reserve) {
  ASSIGN_OR_RETURN(mirror, client::read_mirror(ledger));
  RETURN_IF_ERROR(check_is_mirror(mirror));
  RETURN_IF_ERROR(mirror.gaps.check({}));
  auto compared = compare_keys(etcd, ledger, mirror.revision);
  if (!compared && compared.error().code == ErrorCode::pruned && mirror.differs()) {
    return contradiction("their keys differed, and etcd has compacted the mirror's revision since");
  }
  ASSIGN_OR_RETURN(result, std::move(compared));
  if (result.differences == 0) {
    ASSIGN_OR_RETURN(refusal, copy_accounts(etcd, ledger, reserve));
    result.accounts_error = refusal;
  }
  const client::Outcome recorded = ledger.execute(kv::ReportComparison{result.encode()}).get();
  if (!recorded.ok()) return recorded.error();
  return result;
}

bool lacks_comparison(const kv::MirrorState& mirror) {
  invariant(!mirror.gaps.all.empty(), "the first copy of a mirror counts as a gap");
  return !mirror.comparison || mirror.comparison->revision < mirror.gaps.all.back().until;
}

Result<void> compare_last_changes(etcd::Client& etcd, client::Client& ledger, Revision revision) {
  RETURN_IF_ERROR(compare_count(etcd, ledger, revision));
  const kv::PastQuery query{.from = kv::PastPlace{revision, {}}, .count_max = 32};
  const auto last = client::await<Result<wire::HistoryReply>>(
      [&](const auto& done) { ledger.history(query, {}, done); });
  const Error mismatch =
      contradiction(fmt::format("its keys at revision {} are different", revision.value()));
  // If the last changes are pruned, only all keys can tell.
  if (!last) {
    ASSIGN_OR_RETURN(all, compare_keys(etcd, ledger, revision));
    return all.differences == 0 ? Result<void>() : mismatch;
  }
  std::set<std::string_view> compared;
  for (const kv::PastChange& change : last->page.changes) {
    if (!compared.insert(change.key.view()).second) continue;
    ASSIGN_OR_RETURN(found, etcd.range({.key = std::string(change.key.view()),
                                        .revision = static_cast<std::int64_t>(revision.value())}));
    KeyPair pair;
    if (!found.kvs.empty()) pair.in_etcd = etcd::as_entry(found.kvs.front());
    if (change.value) {
      pair.in_mirror = {change.key.view(), change.value->view(), change.created,
                        change.revision,   change.version,       change.lease};
    }
    if (pair.in_etcd != pair.in_mirror) return mismatch;
  }
  return {};
}

}  // namespace paxledger::mirror
