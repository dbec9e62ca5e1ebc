#include "client/scan.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "client/verifier.hpp"
#include "kv/user.hpp"

namespace paxledger::client {
namespace {

constexpr std::size_t kPageItemsMax = 1000;
constexpr int kRestartsMax = 3;

std::deque<kv::KeyRange> ranges_of(const Query& query) {
  if (query.range) return {*query.range};
  const auto all = kv::KeyRange::of_prefix(query.prefix);
  if (kv::is_system_key(query.prefix) || !kv::kSystemPrefix.starts_with(query.prefix)) return {all};
  const auto system = kv::KeyRange::of_prefix(kv::kSystemPrefix);
  return {kv::KeyRange{all.from, system.from}, kv::KeyRange{system.to, all.to}};
}

// One try to get all pages from one node. It has one request under way at a time.
class ScanAttempt : public std::enable_shared_from_this<ScanAttempt> {
 public:
  ScanAttempt(Client& client, Query query, const CallOptions& call, Done<Scanned> done,
              int restarts)
      : client_(client),
        query_(std::move(query)),
        call_(call),
        done_(std::move(done)),
        restarts_(restarts) {}

  void ask() {
    const CallOptions call{call_.deadline, endpoint_ ? endpoint_ : call_.endpoint};
    const auto self = shared_from_this();
    if (query_.verifier) {
      const auto done = [self](Result<Proven> page) { self->take_proven(std::move(page)); };
      if (endpoint_)
        return query_.verifier->prove_at(result_.height, result_.note, ranges_.front(), call, done);
      return query_.verifier->prove(ranges_.front(), call, done);
    }
    const bool is_local = endpoint_ || query_.mode == kv::Consistency::local;
    client_.scan({.consistency = is_local ? kv::Consistency::local : kv::Consistency::linearizable,
                  .prefix = SharedBytes(query_.prefix),
                  .after = last_key_,
                  .count_max = static_cast<std::uint32_t>(std::min(wanted_, kPageItemsMax)),
                  .at = result_.height},
                 call, [self](Result<wire::ScanReply> page, std::size_t endpoint) {
                   self->take_plain(std::move(page), endpoint);
                 });
  }

 private:
  void take_plain(Result<wire::ScanReply> page, std::size_t endpoint) {
    if (!page) return fail(page.error());
    if ((endpoint_ && page->height != result_.height) ||
        (page->more && page->items.back().key.view() <= last_key_.view())) {
      return fail({ErrorCode::bad_request, "the node gave a page that does not follow the last"});
    }
    endpoint_ = endpoint;
    result_.height = page->height;
    if (page->more) last_key_ = page->items.back().key;
    keep({std::move(page->items), {}}, page->more);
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
    if (result_.pages->empty()) return spool(std::move(page), more);
    client_.on_file_thread([self = shared_from_this(), page = std::move(page), more]() mutable {
      self->spool(std::move(page), more);
    });
  }

  void spool(Page page, bool more) {
    page.items.resize(std::min(page.items.size(), wanted_));
    wanted_ -= page.items.size();
    if (query_.progress) query_.progress(query_.limit - wanted_);
    if (auto kept = result_.pages->push(std::move(page)); !kept) return done_(kept.error());
    if (more && wanted_ > 0) return ask();
    done_(std::move(result_));
  }

  void fail(const Error& error) {
    const bool is_gone = is_refusal(error.code) || error.code == ErrorCode::pruned ||
                         error.code == ErrorCode::timeout || error.code == ErrorCode::io;
    if (!endpoint_ || !is_gone || restarts_ == kRestartsMax) return done_(error);
    std::make_shared<ScanAttempt>(client_, query_, call_, done_, restarts_ + 1)->ask();
  }

  Client& client_;
  const Query query_;
  const CallOptions call_;
  const Done<Scanned> done_;
  const int restarts_;

  Scanned result_{.pages = std::make_shared<Spool>()};
  std::size_t wanted_ = query_.limit;
  std::optional<std::size_t> endpoint_;                  // that gave the first page
  SharedBytes last_key_;                                 // without a verifier
  std::deque<kv::KeyRange> ranges_ = ranges_of(query_);  // with one: what is left to prove
};

}  // namespace

void scan(Client& client, Query query, const CallOptions& call, Done<Scanned> done) {
  if (query.mode == kv::Consistency::ledger) {
    return done(Error{ErrorCode::bad_request, "a scan is linearizable or local"});
  }
  if (query.prefix.size() > kv::kKeyBytesMax) {
    return done(Error{ErrorCode::too_large, "the prefix is longer than any key"});
  }
  std::make_shared<ScanAttempt>(client, std::move(query), call, std::move(done), 0)->ask();
}

Result<Scanned> scan(Client& client, Query query, const CallOptions& call) {
  return as_future<Result<Scanned>>(
             [&](auto done) { scan(client, std::move(query), call, std::move(done)); })
      .get();
}

}  // namespace paxledger::client
