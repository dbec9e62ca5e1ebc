#include "client/keys/scan.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/try.hpp"
#include "client/keys/reads.hpp"
#include "client/proofs/verifier.hpp"
#include "client/transport/async_calls.hpp"
#include "client/transport/background.hpp"
#include "core/kv/transactions/transaction_results.hpp"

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
class ScanAttempt {
 public:
  ScanAttempt(Client& client, const Query& query, const CallOptions& call,
              const std::shared_ptr<Spool>& spool)
      : client_(client), query_(query), call_(call), spool_(spool) {}

  // Reads pages into the spool until none is left, or the spool is dropped. A scan that streams
  // also returns after its first page; call this again for the others.
  Async<Result<void>> fill_spool() {
    while (has_more_) {
      const bool is_first = !has_begun();
      CO_ASSIGN_OR_RETURN(page, co_await read_page());
      // The first page fits into the spool's memory; later ones may go to its file.
      if (!is_first) co_await switch_to_file_thread(client_);
      CO_RETURN_IF_ERROR(store(std::move(page)));
      if (is_first && query_.streams && !query_.verifier) break;
    }
    co_return {};
  }

  // Returns whether the first page has arrived, which fixes the state that is read.
  [[nodiscard]] bool has_begun() const { return endpoint_.has_value(); }
  [[nodiscard]] bool has_more() const { return has_more_; }
  [[nodiscard]] Scanned result(std::shared_ptr<Spool> spool) const {
    return {height_, revision_, note_, std::move(spool)};
  }

 private:
  Async<Result<Page>> read_page() {
    if (query_.verifier) return read_proven_page();
    return read_view_page();
  }

  [[nodiscard]] wire::ViewRequest next_view() const {
    const auto most = std::min(wanted_, has_begun() ? kLaterPageItemsMax : kPageItemsMax);
    const kv::Step read{.keys = kv::Keys::of(rest_),
                        .reverse = query_.reverse,
                        .keys_only = query_.keys_only,
                        .limit = static_cast<std::uint32_t>(most)};
    // A node that has applied the revision does not ask the others.
    return {.consistency = has_begun() ? kv::Consistency::linearizable : query_.mode,
            .transaction = SharedBytes(kv::TransactionWriter().then(read).encode()),
            .revision = has_begun() ? revision_ : query_.revision,
            .is_page = true};
  }

  Async<Result<Page>> read_view_page() {
    const AsyncCalls calls(client_);
    const wire::ViewRequest request = next_view();
    const Outcome outcome = co_await calls.view(request, call_);
    if (!outcome.ok()) co_return outcome.error();
    CO_ASSIGN_OR_RETURN(decoded,
                        kv::decode_results(request.transaction.view(), outcome.value.view()));
    const kv::StepResult& page = decoded.results.front();
    std::vector<kv::ScanItem> items = items_of(page.entries, outcome.value);
    if ((has_begun() && outcome.revision != revision_) ||
        (page.more && (items.empty() || !rest_.contains(items.back().key.view())))) {
      co_return Error{ErrorCode::bad_request, "the node gave a page that does not follow the last"};
    }
    if (!has_begun()) {
      endpoint_ = outcome.endpoint;
      height_ = outcome.height;
      revision_ = outcome.revision;
    }
    has_more_ = page.more;
    if (page.more && query_.reverse) rest_.to = items.back().key.view();
    if (page.more && !query_.reverse) rest_.from = std::string(items.back().key.view()) + '\0';
    co_return Page{std::move(items), {}};
  }

  // Only the node that gave the first page can continue a verified scan.
  [[nodiscard]] CallOptions at_same_node() const {
    return {call_.deadline, has_begun() ? endpoint_ : call_.endpoint, call_.tie};
  }

  Async<Result<Page>> read_proven_page() {
    const auto prove = [this](const Done<Proven>& done) {
      if (!has_begun()) return query_.verifier->prove(unproven_.front(), at_same_node(), done);
      query_.verifier->prove_at(height_, note_, unproven_.front(), at_same_node(), done);
    };
    CO_ASSIGN_OR_RETURN(proven, co_await result_of<Result<Proven>>(prove));
    if (!has_begun()) {
      endpoint_ = proven.endpoint;
      height_ = proven.checkpoint.height;
      note_ = std::move(proven.note);
    }
    unproven_.front().from = proven.range.to;
    if (proven.range.to == unproven_.front().to) unproven_.pop_front();
    has_more_ = !unproven_.empty();
    if (!query_.keep_proofs) proven.page.proof = {};
    co_return std::move(proven.page);
  }

  Result<void> store(Page page) {
    page.items.resize(std::min(page.items.size(), wanted_));
    wanted_ -= page.items.size();
    if (query_.progress) query_.progress(query_.limit - wanted_);
    if (query_.keys_only) {
      for (kv::ScanItem& item : page.items) item.value = {};
    }
    const auto spool = spool_.lock();
    if (!spool || wanted_ == 0) has_more_ = false;
    if (!spool) return {};
    return spool->push(std::move(page));
  }

  Client& client_;
  const Query& query_;
  const CallOptions& call_;
  const std::weak_ptr<Spool> spool_;

  // The first page sets these.
  std::optional<std::size_t> endpoint_;
  Height height_;
  Revision revision_;
  std::string note_;

  // What is left to read.
  bool has_more_ = true;
  std::size_t wanted_ = query_.limit;
  kv::KeyRange rest_ = kv::KeyRange::of_prefix(query_.prefix).intersection(query_.bounds);
  std::deque<kv::KeyRange> unproven_ = ranges_of(query_);
};

Detached run_scan(Client& client, Query query, CallOptions call, Done<Scanned> done) {
  for (int restarts = 0;; ++restarts) {
    auto spool = std::make_shared<Spool>();
    ScanAttempt attempt(client, query, call, spool);
    const Result<void> filled = co_await attempt.fill_spool();
    if (!filled) {
      const ErrorCode code = filled.error().code;
      const bool is_state_gone = is_retryable(code) || code == ErrorCode::pruned;
      if (attempt.has_begun() && is_state_gone && restarts < kRestartsMax) continue;
      co_return done(filled.error());
    }
    if (!attempt.has_more()) co_return done(attempt.result(std::move(spool)));

    // The scan streams, and must stop when the caller drops the spool. So it keeps neither the
    // spool nor the callback, which may hold on to the result.
    const std::weak_ptr<Spool> streamed = spool;
    spool->keep_open();
    done(attempt.result(std::move(spool)));
    done = nullptr;
    const Result<void> rest = co_await attempt.fill_spool();
    const auto still_read = streamed.lock();
    if (still_read) still_read->finish(rest);
    co_return;
  }
}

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
    return done(Error{
        ErrorCode::bad_request,
        "a verified scan reads the newest state forwards; leave out `revision` and `reverse`"});
  }
  if (query.verifier && ranges_of(query).empty()) {
    return done(Error{ErrorCode::bad_request, "a verified scan needs a range that is not empty"});
  }
  run_scan(client, std::move(query), call.tied(), std::move(done));
}

Result<Scanned> scan(Client& client, Query query, const CallOptions& call) {
  return await<Result<Scanned>>(
      [&](const auto& done) { scan(client, std::move(query), call, done); });
}

}  // namespace paxledger::client
