// A watch: every change of a range, once and in order, whichever nodes fail meanwhile.
//
// It is a place in the history, and one request at a time for what follows. It stops asking while
// about a mebibyte waits to be taken, so a slow reader costs neither side more than that.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "client/transport/background.hpp"
#include "client/transport/spool.hpp"

namespace paxledger::client {

struct WatchQuery {
  kv::KeyRange range;
  std::optional<Revision> after;  // nothing: from now on
  bool initial = false;           // first the present keys; not with `after`
  bool previous = false;
};

// Changes as in kv::ChangePage, never none.
struct WatchPage {
  SharedBytes changes;
  bool is_initial = false;  // present keys, in their order, as puts
  bool is_cut = false;      // the next page has more of the last revision, or of the present keys
  Revision through;         // a watch after this misses nothing that follows the page
};

// Thread-safe.
class Watch : public std::enable_shared_from_this<Watch> {
 public:
  // The deadline of `call` is for the start, and for each page of present keys.
  Watch(Client& client, WatchQuery query, const CallOptions& call)
      : background_(client.background()), query_(std::move(query)), call_(call.tied()) {}

  // Calls `done` once no later change can be missed. Call it once.
  void start(const Client::Callback& done);

  // The next page; nothing if none has arrived. An error is final: pruned (also if another
  // cluster has replaced its own), unauthorized, or
  // shutting_down once the watch or its client is closed.
  [[nodiscard]] Result<std::optional<WatchPage>> pop();
  // Calls `ready` when pop() may have something.
  void when_ready(std::function<void()> ready);
  // The same as a blocking call. Nothing if the time is up first.
  [[nodiscard]] Result<std::optional<WatchPage>> wait(std::optional<Duration> timeout);
  // All changes up to this revision were taken; nothing while present keys are left.
  [[nodiscard]] std::optional<Revision> through() const;
  void close() { end({ErrorCode::shutting_down, "the watch was closed"}, true); }

 private:
  void ask();
  void take(Result<wire::ChangesReply> reply);
  void keep(kv::ChangePage page);
  void end(const Error& error, bool drops_pages = false);
  [[nodiscard]] Result<std::optional<WatchPage>> pop_initial();

  const std::shared_ptr<Background> background_;
  const WatchQuery query_;
  const CallOptions call_;
  std::shared_ptr<Spool> initial_;

  kv::PastPlace next_;
  Revision through_;
  std::deque<WatchPage> pages_;
  std::size_t bytes_ = 0;  // of those
  bool is_asking_ = true;
  std::optional<Clock::time_point> doubts_since_;
  std::optional<Error> error_;
  Waiters waiters_;
};

// How long a poll should wait. It varies, so that watches that began together do not stay so.
[[nodiscard]] Duration poll_wait(const void* watch);

}  // namespace paxledger::client
