#include "servers/etcd/service/watches.hpp"

#include <deque>
#include <map>

#include "base/try.hpp"
#include "client/transport/background.hpp"
#include "servers/etcd/auth/admission.hpp"
#include "servers/etcd/service/errors.hpp"
#include "servers/etcd/service/keys.hpp"
#include "servers/etcd/service/parts.hpp"
#include "servers/etcd/service/watcher.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::int64_t kNoWatch = -1;
constexpr Duration kRetryPause = std::chrono::milliseconds(100);

// The watches of one stream. Its coroutines keep it alive.
class Watches : public std::enable_shared_from_this<Watches> {
 public:
  Watches(Parts& front, std::shared_ptr<Stream> stream)
      : stream_(std::move(stream)),
        home_{front.backend, front.feed, stream_->call(), [this](std::int64_t id) { queue(id); },
              front.options.request_bytes_max},
        progress_interval_(front.options.progress_interval) {}

  // Serves one request after the other, since clients match `created` to their requests by order.
  Async<Result<void>> serve_requests(Context& context) {
    for (;;) {
      const bool is_asked = co_await stream_->await_request();
      if (!is_asked) break;
      auto request = stream_->take<WatchRequest>().request;
      if (auto* const creation = std::get_if<WatchCreateRequest>(&request)) {
        CO_RETURN_IF_ERROR(co_await create(context, *creation));
      } else if (const auto* const cancellation = std::get_if<WatchCancelRequest>(&request)) {
        cancel(response(cancellation->watch_id));
      } else if (std::holds_alternative<WatchProgressRequest>(request) && !watches_.empty()) {
        const bool has_advanced = co_await home_.feed.advance();
        if (has_advanced) tell_progress();
      }
    }
    co_await stream_->await_close();
    co_return {};
  }

  // A client that only lost its stream would resume at a revision of the old cluster.
  void abandon() {
    while (!watches_.empty()) give_up(watches_.begin()->first, {ErrorCode::pruned, "replaced"});
  }

  void clear() {
    watches_.clear();
    ticker_.cancel();
  }

 private:
  struct Watch {
    // The call has counted the bytes.
    Watch(Call& its_call, std::size_t its_bytes) : call(&its_call), bytes(its_bytes) {}
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;
    ~Watch() { call->drop_bytes(bytes); }

    Call* call;
    std::size_t bytes;
    std::optional<Watcher> watcher;
  };

  [[nodiscard]] WatchResponse response(std::int64_t id) const {
    return {home_.backend.header(home_.backend.newest()), id};
  }

  static std::string reason_of(const Error& error) {
    const Status status = status_of(error);
    if (status.message.starts_with("paxledger: ") || is_outage(error)) return status.message;
    return "rpc error: code = " + std::string(name_of(status.code)) + " desc = " + status.message;
  }

  void refuse_creation(std::string reason) {
    WatchResponse refusal = response(kNoWatch);
    refusal.created = true;
    refusal.canceled = true;
    refusal.cancel_reason = std::move(reason);
    home_.call.send(refusal);
  }

  void cancel(WatchResponse last) {
    last.canceled = true;
    if (watches_.erase(last.watch_id) != 0) home_.call.send(last);
  }

  // Returns why the request is refused, or an empty text if it is valid.
  [[nodiscard]] std::string validate(const WatchCreateRequest& request,
                                     const kv::KeyRange& range) const {
    if (request.start_revision < 0) return refuse(Refusal::compacted).message;
    if (const auto keys = check_keys(request.key, request.range_end); !keys)
      return reason_of(keys.error());
    if (range.is_empty()) return "mvcc: watcher range is empty";
    if (request.watch_id != 0 && watches_.contains(request.watch_id)) {
      return "mvcc: duplicate watch ID provided on the WatchStream";
    }
    return {};
  }

  Async<Result<void>> create(Context& context, WatchCreateRequest& request) {
    constexpr std::size_t kWatchBytes = 768;
    if (request.key.empty()) request.key.assign(1, '\0');
    const kv::KeyRange range = keys_of(request.key, request.range_end).range();
    const std::size_t bytes = kWatchBytes + 3 * (range.from.size() + range.to.size());
    std::string problem = validate(request, range);
    if (problem.empty() && !home_.call.keep_bytes(bytes)) {
      problem = "paxledger: too many watches";
    }
    if (!problem.empty()) {
      refuse_creation(std::move(problem));
      co_return {};
    }
    const auto watch = std::make_shared<Watch>(home_.call, bytes);
    const Monitor& monitor = context.front.monitor;
    auto present = co_await home_.backend.present(!monitor.has_leader(), &range, &home_.call);
    // An error would end the other watches of the stream, too.
    while (!present && client::is_retryable(present.error().code) && home_.call.is_open()) {
      co_await pause_for(home_.backend.loop(), kRetryPause);
      present = co_await home_.backend.present(!monitor.has_leader(), &range, &home_.call);
    }
    if (!present && present.error().code != ErrorCode::unauthorized) co_return present.error();
    context.begin_attempt();
    const auto admitted = admit(context, RangeRequest{request.key, request.range_end});
    if (!admitted) present = admitted.error();
    if (present) {
      begin(request, range, watch, *present);
    } else {
      refuse_creation(reason_of(present.error()));
    }
    co_return {};
  }

  void begin(const WatchCreateRequest& request, const kv::KeyRange& range,
             const std::shared_ptr<Watch>& watch, const Present& present) {
    while (request.watch_id == 0 && watches_.contains(next_id_)) ++next_id_;
    const std::int64_t id = request.watch_id == 0 ? next_id_++ : request.watch_id;
    watches_.emplace(id, watch);
    home_.call.send(WatchResponse{home_.backend.header(present.revision), id, true});
    if (request.start_revision != 0 && revision_of(request.start_revision) < present.compacted) {
      return cancel({.header = home_.backend.header(Revision(0)),
                     .watch_id = id,
                     .compact_revision = signed_of(present.compacted)});
    }
    watch->watcher.emplace(home_, id, request, range, present);
    if (!watch->watcher->try_to_follow(present.revision)) queue(id);
    if (request.progress_notify && !ticker_.is_pending()) tick_later();
  }

  // --- watches that are behind ---

  void queue(std::int64_t id) {
    if (behind_.size() > 2 * watches_.size()) {
      std::erase_if(behind_, [](const auto& each) { return each.second.expired(); });
    }
    behind_.emplace_back(id, watches_.at(id));
    if (std::exchange(is_catching_up_, true)) return;
    home_.backend.loop().defer([self = shared_from_this()] { catch_up(self); });
  }

  // The watches that are behind take turns, a page each, for as long as the client reads.
  static Detached catch_up(std::shared_ptr<Watches> self) {  // NOLINT: the coroutine owns it
    while (!self->behind_.empty()) {
      const bool is_open = co_await self->stream_->await_room();
      if (!is_open) break;
      const auto first = self->behind_.front();
      self->behind_.pop_front();
      const bool is_behind = co_await self->take_page(first.first, first.second);
      if (is_behind) self->behind_.push_back(first);
    }
    self->is_catching_up_ = false;
  }

  // Returns whether the watch is still behind.
  Async<bool> take_page(std::int64_t id, const std::weak_ptr<Watch>& weak) {
    if (weak.expired()) co_return false;
    Backend& backend = home_.backend;
    const Revision known = backend.newest();
    if (weak.lock()->watcher->has_overflowed())
      co_return give_up(id, {ErrorCode::pruned, "too large"});
    kv::ChangeQuery query = weak.lock()->watcher->query();
    // A node refuses a future revision. Without one, it says where the present is.
    const bool may_be_future = query.from->revision > known.next();
    if (may_be_future) query.from.reset();
    const auto page = co_await backend.changes(query, Duration::zero());
    if (!page && page.error().code == ErrorCode::pruned && query.from)
      co_return co_await cancel_as_pruned(id, weak, query);
    if (!page) {
      // The cluster may have been replaced, which a read finds out.
      if (!client::is_retryable(page.error().code)) co_await backend.refresh();
      co_return co_await retry_or_give_up(id, weak, page.error());
    }
    const auto changes = Change::all_of(*page);
    if (weak.expired()) co_return false;
    if (!changes) co_return co_await retry_or_give_up(id, weak, changes.error());
    std::vector<const Change*> all;
    all.reserve(changes->size());
    for (const Change& change : *changes) all.push_back(&change);
    Watcher& watcher = *weak.lock()->watcher;
    if (!may_be_future) watcher.take_own(all, page->next);
    co_return !watcher.try_to_follow(
        may_be_future ? std::min(known, Revision(page->next.revision.value() - 1)) : known);
  }

  // Tells the client where the history begins. Returns whether the watch must try that again.
  Async<bool> cancel_as_pruned(std::int64_t id, const std::weak_ptr<Watch>& weak,
                               const kv::ChangeQuery& query) {
    // This read also finds out if the cluster was replaced, which ends all watches.
    const auto present = co_await home_.backend.present();
    if (!present) co_return co_await retry_or_give_up(id, weak, present.error());
    const auto oldest = co_await home_.feed.find_oldest(query, *present);
    if (!oldest) co_return co_await retry_or_give_up(id, weak, oldest.error());
    WatchResponse last = response(id);
    last.compact_revision = signed_of(*oldest);
    if (!weak.expired()) cancel(std::move(last));
    co_return false;
  }

  // Returns whether the watch is still behind.
  Async<bool> retry_or_give_up(std::int64_t id, const std::weak_ptr<Watch>& weak,
                               const Error& error) {
    if (weak.expired()) co_return false;
    if (!client::is_retryable(error.code)) co_return give_up(id, error);
    co_return co_await pause_for(home_.backend.loop(), kRetryPause);
  }

  // After `pruned`, the client must read the keys again, as after a compaction. So it must after
  // `bad_request`, which is the answer of another cluster.
  bool give_up(std::int64_t id, const Error& error) {
    WatchResponse last = response(id);
    if (error.code == ErrorCode::pruned || error.code == ErrorCode::bad_request) {
      last.compact_revision = last.header.revision + 1;
    }
    if (error.code != ErrorCode::pruned) last.cancel_reason = reason_of(error);
    cancel(std::move(last));
    return false;
  }

  // --- progress ---

  void tell_progress() {
    std::optional<Revision> through;
    for (const auto& [id, watch] : watches_) {
      through = watch->watcher->progress();
      if (!through) return;
    }
    if (through) home_.call.send(WatchResponse{home_.backend.header(*through), kNoWatch});
  }

  void tick_later() {
    ticker_ = home_.backend.loop().after(progress_interval_, [this] {
      if (!std::exchange(is_notifying_, true)) notify(shared_from_this());
      tick_later();
    });
  }

  static Detached notify(std::shared_ptr<Watches> self) {  // NOLINT: the coroutine owns it
    const Watcher::Home& home = self->home_;
    const bool has_advanced = co_await home.feed.advance();
    self->is_notifying_ = false;
    if (!has_advanced || !home.call.has_room()) co_return;
    for (const auto& [id, watch] : self->watches_) {
      const auto through =
          watch->watcher->take_silence() ? watch->watcher->progress() : std::nullopt;
      if (through) home.call.send(WatchResponse{home.backend.header(*through), id});
    }
  }

  std::shared_ptr<Stream> stream_;
  Watcher::Home home_;
  Duration progress_interval_;
  std::map<std::int64_t, std::shared_ptr<Watch>> watches_;
  std::int64_t next_id_ = 0;
  std::deque<std::pair<std::int64_t, std::weak_ptr<Watch>>> behind_;
  bool is_catching_up_ = false;
  Timer ticker_;
  bool is_notifying_ = false;
};

}  // namespace

Async<Result<void>> serve_watches(Context& context, const std::shared_ptr<Stream>& stream) {
  Backend& backend = context.backend;
  const auto watches = std::make_shared<Watches>(context.front, stream);
  const auto listener =
      backend.on_abandon.emplace(backend.on_abandon.begin(), [&watches] { watches->abandon(); });
  auto served = co_await watches->serve_requests(context);
  backend.on_abandon.erase(listener);
  watches->clear();
  co_return served;
}

}  // namespace paxledger::etcd
