#include "client/keys/scan.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "client/compat/old_scan.hpp"
#include "client/keys/reads.hpp"
#include "client/proofs/verifier.hpp"
#include "kv/transactions/transaction_results.hpp"

namespace paxledger::client {
namespace {

constexpr std::size_t kPageItemsMax = 1000;
constexpr std::size_t kLaterPageItemsMax = 4096;
constexpr int kRestartsMax = 3;

std::deque<kv::KeyRange> ranges_of(const Query& query) {
  if (query.range) return {*query.range};
  const auto parts =
      kv::KeyRange::of_prefix(query.prefix).intersection(query.bounds).visible_parts();
  return {parts.begin(), parts.end()};
}

// One try to get all pages of one state. It has one request under way at a time.
class ScanAttempt : public std::enable_shared_from_this<ScanAttempt> {
 public:
  ScanAttempt(Client& client, Query query, const CallOptions& call, Done<Scanned> done,
              int restarts)
      : client_(client),
        query_(std::move(query)),
        call_(call.tied()),
        done_(std::move(done)),
        restarts_(restarts) {}

  void ask() {
    if (!query_.verifier && !old_) return ask_for_view();
    const CallOptions call{call_.deadline, endpoint_ ? endpoint_ : call_.endpoint, call_.tie};
    const auto self = shared_from_this();
    if (query_.verifier) {
      const auto done = [self](Result<Proven> page) { self->take_proven(std::move(page)); };
      if (endpoint_)
        return query_.verifier->prove_at(result_.height, result_.note, ranges_.front(), call, done);
      return query_.verifier->prove(ranges_.front(), call, done);
    }
    client_.scan(old_->next(query_.prefix, query_.mode, std::min(wanted_, kPageItemsMax)), call,
                 [self](Result<wire::ScanReply> page, std::size_t endpoint) {
                   const auto follows = page ? self->old_->advance(*page) : page.error();
                   if (!follows) return self->fail(follows.error());
                   self->endpoint_ = endpoint;
                   self->result_.height = page->height;
                   self->keep({std::move(page->items), {}}, page->more);
                 });
  }

 private:
  void ask_for_view() {
    const auto most = std::min(wanted_, endpoint_ ? kLaterPageItemsMax : kPageItemsMax);
    const SharedBytes transaction(kv::TransactionWriter()
                                      .then({.keys = kv::Keys::of(rest_),
                                             .reverse = query_.reverse,
                                             .keys_only = query_.keys_only,
                                             .limit = static_cast<std::uint32_t>(most)})
                                      .encode());
    // A node that has applied the revision does not ask the others.
    client_.view({.consistency = endpoint_ ? kv::Consistency::linearizable : query_.mode,
                  .transaction = transaction,
                  .revision = endpoint_ ? result_.revision : query_.revision,
                  .is_page = true},
                 call_, [self = shared_from_this(), transaction](const Outcome& outcome) {
                   self->take_view(transaction, outcome);
                 });
  }

  void take_view(const SharedBytes& transaction, const Outcome& outcome) {
    if (is_too_old(outcome.error()) && !endpoint_ && !query_.reverse && !query_.revision) {
      old_ = OldScan::within(query_.bounds);
      if (old_) return ask();
    }
    const auto results = outcome.ok() ? kv::decode_results(transaction.view(), outcome.value.view())
                                      : outcome.error();
    if (!results) return fail(results.error());
    const kv::StepResult& page = results->results.front();
    std::vector<kv::ScanItem> items = items_of(page.entries, outcome.value);
    if ((endpoint_ && outcome.revision != result_.revision) ||
        (page.more && (items.empty() || !rest_.contains(items.back().key.view())))) {
      return fail({ErrorCode::bad_request, "the node gave a page that does not follow the last"});
    }
    if (!std::exchange(endpoint_, outcome.endpoint)) {
      result_.height = outcome.height;
      result_.revision = outcome.revision;
    }
    if (page.more && query_.reverse) rest_.to = items.back().key.view();
    if (page.more && !query_.reverse) rest_.from = std::string(items.back().key.view()) + '\0';
    keep({std::move(items), {}}, page.more);
  }

  void take_proven(Result<Proven> proven) {
    if (!proven) return fail(proven.error());
    if (!endpoint_) {
      endpoint_ = proven->endpoint;
      result_.height = proven->checkpoint.height;
      result_.note = std::move(proven->note);
    }
    ranges_.front().from = proven->range.to;
    if (proven->range.to == ranges_.front().to) ranges_.pop_front();
    if (!query_.keep_proofs) proven->page.proof = {};
    keep(std::move(proven->page), !ranges_.empty());
  }

  // The first page fits into the spool's memory; later ones may go to its file.
  void keep(Page page, bool more) {
    if (!std::exchange(has_page_, true)) return spool(std::move(page), more);
    client_.on_file_thread([self = shared_from_this(), page = std::move(page), more]() mutable {
      self->spool(std::move(page), more);
    });
  }

  void spool(Page page, bool more) {
    page.items.resize(std::min(page.items.size(), wanted_));
    wanted_ -= page.items.size();
    if (query_.progress) query_.progress(query_.limit - wanted_);
    if (query_.keys_only) {
      for (kv::ScanItem& item : page.items) item.value = {};
    }
    const auto pages = pages_.lock();
    if (!pages) return;
    if (auto kept = pages->push(std::move(page)); !kept) return fail(kept.error());
    if (!more || wanted_ == 0) return is_streaming() ? pages->finish() : done_(std::move(result_));
    if (query_.streams && !is_streaming() && !query_.verifier && !old_) {
      pages->keep_open();
      std::exchange(done_, nullptr)(
          Scanned{result_.height, result_.revision, {}, std::exchange(result_.pages, nullptr)});
    }
    ask();
  }

  [[nodiscard]] bool is_streaming() const { return result_.pages == nullptr; }

  void fail(const Error& error) {
    if (is_streaming()) {
      if (const auto pages = pages_.lock()) pages->finish(error);
      return;
    }
    const bool is_gone = is_refusal(error.code) || error.code == ErrorCode::pruned ||
                         error.code == ErrorCode::timeout || error.code == ErrorCode::io;
    if (!endpoint_ || !is_gone || restarts_ == kRestartsMax) return done_(error);
    std::make_shared<ScanAttempt>(client_, query_, call_, done_, restarts_ + 1)->ask();
  }

  Client& client_;
  const Query query_;
  const CallOptions call_;
  Done<Scanned> done_;  // dropped once it streams: it may keep the spool alive
  const int restarts_;

  Scanned result_{.pages = std::make_shared<Spool>()};
  std::weak_ptr<Spool> pages_ = result_.pages;
  bool has_page_ = false;
  std::optional<OldScan> old_;  // if the nodes have no views
  kv::KeyRange rest_ = kv::KeyRange::of_prefix(query_.prefix).intersection(query_.bounds);
  std::size_t wanted_ = query_.limit;
  std::optional<std::size_t> endpoint_;                  // that gave the first page
  std::deque<kv::KeyRange> ranges_ = ranges_of(query_);  // what is left to prove
};

}  // namespace

void scan(Client& client, Query query, const CallOptions& call, Done<Scanned> done) {
  if (query.mode == kv::Consistency::ledger) {
    return done(Error{ErrorCode::bad_request, "a scan is linearizable or local"});
  }
  if (query.prefix.size() > kv::kKeyBytesMax) {
    return done(Error{ErrorCode::too_large, "the prefix is longer than any key"});
  }
  if (std::max(query.bounds.from.size(), query.bounds.to.size()) > kv::kKeyBytesMax + 1) {
    return done(Error{ErrorCode::too_large, "a bound of the range is longer than any key"});
  }
  if (query.verifier && (query.reverse || query.revision)) {
    return done(Error{ErrorCode::bad_request,
                      "a verified scan is of the newest state, and not in reverse"});
  }
  if (query.verifier && ranges_of(query).empty()) {
    return done(Error{ErrorCode::bad_request, "a verified scan needs a range that is not empty"});
  }
  std::make_shared<ScanAttempt>(client, std::move(query), call, std::move(done), 0)->ask();
}

Result<Scanned> scan(Client& client, Query query, const CallOptions& call) {
  return await<Result<Scanned>>(
      [&](const auto& done) { scan(client, std::move(query), call, done); });
}

}  // namespace paxledger::client
