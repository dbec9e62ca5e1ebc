// A watch delivers every change of a range, once and in order, whichever nodes fail meanwhile.
//
// No node remembers a watch. The client keeps a place in the history, and asks any node for the
// changes from there on. The node answers as soon as there are some, and names the next place.
// After a failure the client asks for the same place again, so nothing is lost or doubled.
//
// poll() fills a buffer of pages, and take() empties it. The watch stops polling while about a
// mebibyte waits to be taken, so a slow reader costs neither side more than that.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "client/transport/background.hpp"
#include "client/transport/pending.hpp"
#include "client/transport/spool.hpp"

namespace paxledger::client {

struct Change : kv::WatchedChange {
  SharedBytes page;  // The keys and values of the change point into this.
};
using Changes = std::vector<Change>;

struct WatchQuery {
  kv::KeyRange range;
  std::optional<Revision> after;  // Without this, the watch begins now.
  bool initial = false;           // Delivers the present keys first. Excludes `after`.
  // Each change comes with the entry that it replaces.
  bool previous = false;
  // If set, it edits what take() returns. It is also called if no key is present.
  std::function<void(Changes&)> filter;
  // If there are any, it follows only these keys of the range. They are sorted, and distinct. Nodes
  // still send all changes of the range, but the others never reach the buffer or wake the reader.
  std::vector<std::string> keys;
  // A poll waits at most this long, so a reader hears this often that nothing has changed.
  Duration poll_wait_max = Duration::max();
};

// One thread at a time reads it; any may close it. Dropping it ends it, too.
//
// Invariants:
//  1. At most one poll is under way.
//  2. Until it has an error, a started watch either polls or has a full buffer.
class Watch : public std::enable_shared_from_this<Watch> {
 public:
  // The deadline of `call` is for the start, and for each page of present keys.
  Watch(Client& client, WatchQuery query, const CallOptions& call)
      : background_(client.background()), query_(std::move(query)), call_(call.tied()) {}

  // Calls `done` once no later change can be missed. Further calls wait for the first.
  void start(const Client::Callback& done);

  // Returns the next change; with `whole`, all changes of its revision, or all present keys.
  // Returns none if they have not arrived. An error is final: pruned (also if another cluster has
  // replaced its own), unauthorized, or Reason::closed.
  [[nodiscard]] Result<Changes> take(bool whole);
  // Calls `ready` when take() may have something. Use it after take() has returned no change.
  void when_ready(std::function<void()> ready);
  // Like take(), but blocks. Returns no change if the time is up first.
  [[nodiscard]] Result<Changes> wait(bool whole, std::optional<Duration> timeout);
  // Returns the revision up to which all changes were taken, or nothing while present keys are
  // left.
  [[nodiscard]] std::optional<Revision> through() const;
  void close();

 private:
  enum class State : std::uint8_t {
    starting,     // The watch does not know its place yet.
    polling,      // poll() runs.
    buffer_full,  // pop() starts poll() again when there is room.
    failed,       // The reader gets the buffered changes, and then the error.
    closed,       // The reader gets the error at once.
  };

  // The changes are encoded as in kv::ChangePage.
  struct WatchPage {
    SharedBytes changes;
    bool is_initial = false;  // present keys, in their order, as puts
    bool is_cut = false;      // the next page has more of the last revision, or of the present keys
    Revision through;         // a watch after this misses nothing that follows the page
  };

  Detached run_start();
  // Returns the first page, which has the place at which polling begins.
  Async<Result<kv::ChangePage>> find_start();
  Async<Result<kv::ChangePage>> read_named_keys();
  Detached poll();
  [[nodiscard]] bool should_retry(const Error& error);
  void buffer(kv::ChangePage page);
  // fail() keeps the buffered pages and an earlier error, and discard() keeps neither.
  void fail(const Error& error);
  void discard(const Error& error);
  void check_invariants() const;

  [[nodiscard]] Result<std::optional<WatchPage>> pop();
  [[nodiscard]] Result<std::optional<WatchPage>> pop_initial();
  [[nodiscard]] bool has_enough(bool whole) const;

  const std::shared_ptr<Background> background_;
  const WatchQuery query_;
  const CallOptions call_;

  // The lock of the background guards these. Only `state_` is also read without it.
  std::atomic<State> state_ = State::starting;
  std::vector<Client::Callback> start_waiters_;
  std::optional<Outcome> start_outcome_;
  std::shared_ptr<Spool> initial_;  // the present keys, which come before `pages_`
  std::deque<WatchPage> pages_;
  std::size_t buffered_bytes_ = 0;
  bool is_buffer_cut_ = false;                      // The page that was buffered last is cut.
  kv::PastPlace next_;                              // The next poll begins here.
  Revision through_;                                // All changes up to here have left `pages_`.
  std::optional<Clock::time_point> missing_since_;  // Since then, no node has had `next_`.
  std::optional<Error> error_;
  Waiters waiters_;

  // Only the reader uses these.
  std::deque<Change> changes_;  // decoded, but not yet taken
  WatchPage last_;              // the page that was decoded last
};

// Returns how long a poll should wait. The time is random, so that many watches spread their polls.
[[nodiscard]] Duration poll_wait(Host& host);

}  // namespace paxledger::client
