#include "servers/mirror/key_pairs.hpp"

#include <span>

#include "base/try.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "etcd/client/scan_pages.hpp"

namespace paxledger::mirror {
namespace {

struct MirrorPage {
  SharedBytes bytes;
  std::vector<kv::Entry> entries;  // views into `bytes`
  kv::KeyRange range;              // The mirror has no other keys in it.
};

Result<MirrorPage> read_page(client::Client& ledger, const std::string& from,
                             std::optional<Revision> revision) {
  MirrorPage page{.range = {.from = from}};
  const kv::Step step{
      .keys = kv::Keys::of(page.range), .keys_only = !revision, .limit = etcd::ScanPages::kKeysMax};
  const SharedBytes read(kv::TransactionWriter().then(step).encode());
  const client::Outcome outcome = client::await([&](const auto& done) {
    ledger.view({.transaction = read, .revision = revision, .is_page = true},
                {.deadline = std::chrono::minutes(1)}, done);
  });
  if (!outcome.ok()) return outcome.error();
  page.bytes = outcome.value;
  ASSIGN_OR_RETURN(decoded, kv::decode_results(read.view(), page.bytes.view()));
  page.entries = decoded.results.front().decode_entries();
  if (!decoded.results.front().more) return page;
  if (page.entries.empty()) return Error{ErrorCode::bad_request, "the node gave an empty page"};
  page.range.to = kv::KeyRange::of_key(page.entries.back().key).to;
  return page;
}

// If both sides are equal, this takes one request, for which etcd walks over no other keys.
Result<void> visit_page(etcd::Client& etcd, Revision etcd_revision, const MirrorPage& page,
                        std::uint64_t first_limit, const KeyPairVisitor& visit) {
  std::span<const kv::Entry> ours = page.entries;
  std::string next_key = page.range.from;
  const auto visit_through = [&](const kv::Entry& theirs) -> Result<void> {
    if (theirs.key < next_key || !page.range.ends_after(theirs.key)) {
      return etcd::unreachable("etcd lists keys out of order");
    }
    next_key.assign(theirs.key).push_back('\0');
    for (; !ours.empty() && ours.front().key < theirs.key; ours = ours.subspan(1)) {
      RETURN_IF_ERROR(visit({{}, ours.front()}));
    }
    if (ours.empty() || ours.front().key != theirs.key) return visit({theirs, {}});
    return visit({theirs, std::exchange(ours, ours.subspan(1)).front()});
  };
  Result<void> visited;
  const auto take = [&](const kv::Entry& entry) { return (visited = visit_through(entry)).ok(); };
  RETURN_IF_ERROR(etcd.scan(page.range, etcd_revision, take, first_limit));
  if (!visited) return visited;
  for (const kv::Entry& entry : ours) RETURN_IF_ERROR(visit({{}, entry}));
  return {};
}

}  // namespace

Result<void> visit_key_pairs(etcd::Client& etcd, Revision etcd_revision, client::Client& ledger,
                             std::optional<Revision> mirror_revision, const KeyPairVisitor& visit) {
  std::string from;
  do {
    ASSIGN_OR_RETURN(page, read_page(ledger, from, mirror_revision));
    // Only a page with values shows that this many keys are small enough for one request.
    const std::uint64_t first_limit = mirror_revision ? page.entries.size() : 0;
    RETURN_IF_ERROR(visit_page(etcd, etcd_revision, page, first_limit, visit));
    invariant(page.range.to.empty() || page.range.to > from, "each page moves on");
    from = page.range.to;
  } while (!from.empty());
  return {};
}

}  // namespace paxledger::mirror
