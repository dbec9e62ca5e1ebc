#include "tools/mirror/key_pairs.hpp"

#include "base/try.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::mirror {
namespace {

class MirrorCursor {
 public:
  MirrorCursor(client::Client& ledger, std::optional<Revision> revision)
      : ledger_(ledger), revision_(revision) {}

  // Returns the next entry, which is valid until the call after pop(), or nothing at the end.
  Result<std::optional<kv::Entry>> peek() {
    if (next_ == entries_.size() && has_more_) RETURN_IF_ERROR(read_page());
    return next_ < entries_.size() ? std::optional(entries_[next_]) : std::nullopt;
  }
  void pop() { ++next_; }

 private:
  Result<void> read_page() {
    kv::KeyRange rest;
    if (!entries_.empty()) rest.from = kv::KeyRange::of_key(entries_.back().key).to;
    const kv::Step step{.keys = kv::Keys::of(rest), .keys_only = !revision_, .limit = 4096};
    const SharedBytes read(kv::TransactionWriter().then(step).encode());
    const client::Outcome outcome = client::await([&](const auto& done) {
      ledger_.view({.transaction = read, .revision = revision_, .is_page = true},
                   {.deadline = std::chrono::minutes(1)}, done);
    });
    if (!outcome.ok()) return outcome.error();
    page_ = outcome.value;
    ASSIGN_OR_RETURN(decoded, kv::decode_results(read.view(), page_.view()));
    entries_ = decoded.results.front().decode_entries();
    has_more_ = decoded.results.front().more;
    next_ = 0;
    if (has_more_ && entries_.empty()) {
      return Error{ErrorCode::bad_request, "the node gave an empty page"};
    }
    return {};
  }

  client::Client& ledger_;
  std::optional<Revision> revision_;
  SharedBytes page_;
  std::vector<kv::Entry> entries_;  // They point into the page.
  std::size_t next_ = 0;
  bool has_more_ = true;
};

}  // namespace

Result<void> visit_key_pairs(etcd::Client& etcd, Revision etcd_revision, client::Client& ledger,
                             std::optional<Revision> mirror_revision,
                             const std::function<Result<void>(const KeyPair&)>& visit) {
  MirrorCursor cursor(ledger, mirror_revision);
  // Visits all keys up to this one of etcd, or without one, all that the mirror has left.
  const auto visit_through = [&](const std::optional<kv::Entry>& theirs) -> Result<void> {
    for (;;) {
      ASSIGN_OR_RETURN(ours, cursor.peek());
      if (!ours && !theirs) return {};
      if (!ours || (theirs && theirs->key < ours->key)) return visit({theirs, {}});
      cursor.pop();
      if (theirs && theirs->key == ours->key) return visit({theirs, ours});
      RETURN_IF_ERROR(visit({{}, ours}));
    }
  };
  Result<void> visited;
  std::string last_key;
  RETURN_IF_ERROR(etcd.scan({}, etcd_revision, [&](const kv::Entry& entry) {
    const bool rises = entry.key > last_key;
    last_key = entry.key;
    visited = rises ? visit_through(entry) : etcd::unreachable("etcd lists keys out of order");
    return visited.ok();
  }));
  if (!visited) return visited.error();
  return visit_through(std::nullopt);
}

}  // namespace paxledger::mirror
