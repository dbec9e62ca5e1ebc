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

struct Change : kv::WatchedChange {
  SharedBytes page;  // has its bytes
};
using Changes = std::vector<Change>;

struct WatchQuery {
  kv::KeyRange range;
  std::optional<Revision> after;  // nothing: from now on
  bool initial = false;           // first the present keys; not with `after`
  bool previous = false;
  // If set, it edits what take() returns. It is also called if no key is present.
  std::function<void(Changes&)> filter;
};

// One thread at a time reads it; any may close it.
class Watch : public std::enable_shared_from_this<Watch> {
 public:
  // The deadline of `call` is for the start, and for each page of present keys.
  Watch(Client& client, WatchQuery query, const CallOptions& call)
      : background_(client.background()), query_(std::move(query)), call_(call.tied()) {}

  // Calls `done` once no later change can be missed. Further calls wait for the first.
  void start(const Client::Callback& done);

  // The next change; with `whole`, all of its revision, or all present keys. None if they have not
  // arrived. An error is final: pruned (also if another cluster has replaced its own),
  // unauthorized, or Reason::closed.
  [[nodiscard]] Result<Changes> take(bool whole);
  // After take() gave none: calls `ready` when it may have something.
  void when_ready(std::function<void()> ready);
  // The same as a blocking call. None if the time is up first.
  [[nodiscard]] Result<Changes> wait(bool whole, std::optional<Duration> timeout);
  // All changes up to this revision were taken; nothing while present keys are left.
  [[nodiscard]] std::optional<Revision> through() const;
  void close() {
    end({ErrorCode::shutting_down, "the watch was closed", Reason::closed}, true);
    is_closed_ = true;
  }

 private:
  // Changes as in kv::ChangePage.
  struct WatchPage {
    SharedBytes changes;
    bool is_initial = false;  // present keys, in their order, as puts
    bool is_cut = false;      // the next page has more of the last revision, or of the present keys
    Revision through;         // a watch after this misses nothing that follows the page
  };

  void find_start(const Client::Callback& done);
  void ask();
  void receive(Result<wire::ChangesReply> reply);
  void keep(kv::ChangePage page);
  void end(const Error& error, bool drops_pages = false);
  [[nodiscard]] Result<std::optional<WatchPage>> pop();
  [[nodiscard]] Result<std::optional<WatchPage>> pop_initial();
  [[nodiscard]] bool has_enough(bool whole) const;

  const std::shared_ptr<Background> background_;
  const WatchQuery query_;
  const CallOptions call_;
  std::vector<Client::Callback> starting_;
  std::optional<Outcome> started_;
  std::shared_ptr<Spool> initial_;

  kv::PastPlace next_;
  Revision through_;
  std::deque<WatchPage> pages_;
  std::size_t bytes_ = 0;  // of those
  bool is_asking_ = true;
  std::optional<Clock::time_point> doubts_since_;
  std::optional<Error> error_;
  Waiters waiters_;
  std::atomic<bool> is_closed_ = false;

  // Of the reader.
  std::deque<Change> changes_;
  WatchPage last_;  // that they end with
};

// How long a poll should wait. It varies, so that watches that began together do not stay so.
[[nodiscard]] Duration poll_wait(Host& host);

}  // namespace paxledger::client
