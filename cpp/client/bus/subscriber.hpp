// The stored place of a named subscriber, and the lock that lets one reader at a time move it.
//
// The place is a key (subscribers.hpp). A reader opens a feed (feed.hpp) there, and reports how far
// it has come. Each write of the place is guarded by the key's revision, so an
// operator's rewind wins. The subscriber also watches the key, to hear of that at once.
//
// If the lock is lost, as in an outage, the subscriber queues for it again by itself. If nobody
// else has moved the place by then, the reader continues as if nothing had happened. Otherwise a
// new *round* begins, and the reader must open a feed at the new place.
#pragma once

#include "client/bus/subscribers.hpp"
#include "client/coordination/hold.hpp"

namespace paxledger::client {

struct SubscriberSettings {
  std::uint64_t ttl_ms = 10'000;  // the time to live of the lock
  SubscriberStart start;          // used only if the subscriber does not exist
};

// Thread-safe. No call blocks, and callbacks run under the lock of the Background.
//
// Invariants:
//  1. The stored place is never beyond what the reader has reported in the same round.
//  2. At most one write of the place is under way. Until close(), they begin 100 ms apart or more.
class Subscriber : public std::enable_shared_from_this<Subscriber> {
 public:
  struct Position {
    std::uint64_t round = 0;  // 0 until it has had the lock for the first time
    bool is_held = false;     // The subscriber has the lock. Deliver messages only while true.
    StoredPlace place;        // how far the reader has come; at first, where the round begins
  };

  // The subscriber closes when the last copy of this pointer is gone.
  static std::shared_ptr<Subscriber> open(Client& client, std::string_view topic,
                                          std::string_view name,
                                          const SubscriberSettings& settings = {});

  // Creates the subscriber unless it exists, and calls `done`. Then it waits for the lock, for as
  // long as another reader has that. Call it once. An error here, as in an outage, is final.
  void start(Client::Callback done);
  // An error is final: not_found (it was removed), unauthorized, Reason::closed, or that of
  // start().
  [[nodiscard]] Result<Position> position() const;
  // Calls `changed` once, when the round, `is_held` or the error may differ from `seen`.
  void when_changed(const Position& seen, std::function<void()> changed);

  // Reports that the reader is done with the messages up to `place`, which is stored within 100 ms.
  // A report from an earlier round, or for a lower place, is ignored.
  void advance(std::uint64_t round, Revision place);
  // The same for a place that only skips revisions without messages, such as FeedBatch::through.
  // It is stored within a minute, which keeps the subscriber of a quiet topic ahead of the pruning.
  void pass(std::uint64_t round, Revision place);
  // Reports StoredPlace::received. It is stored as with advance() up to `last_message`, and beyond
  // that as with pass().
  void note_received(std::uint64_t round, Revision place, Revision last_message);
  // Stores the last place, and releases the lock. The outcome says whether an advance() is lost.
  void close(const Client::Callback& done);

  // Only open() calls this.
  Subscriber(Client& client, SubscriberKeys keys, const SubscriberSettings& settings);

 private:
  Detached run(Client::Callback started);
  // Gets the lock and reads the place. It returns when the lock is lost or released.
  Async<Result<void>> hold_lock();
  [[nodiscard]] bool is_held() const;

  Detached watch_place(std::shared_ptr<Hold> lock, Revision after);
  void observe(const std::optional<kv::ScanItem>& entry, Revision read_at);
  void observe_write(Revision revision, std::optional<std::string_view> value);

  [[nodiscard]] bool has_advanced() const;
  [[nodiscard]] bool has_passed() const;
  void store_soon();
  Async<Result<void>> store();

  void end(const Error& error);
  Detached run_close();

  const std::shared_ptr<Background> background_;
  const AsyncCalls calls_{*background_};
  const SubscriberKeys keys_;
  const SubscriberSettings settings_;

  std::shared_ptr<Hold> lock_;   // the lock that the subscriber holds or waits for
  bool has_read_place_ = false;  // since it got `lock_`
  CallOptions call_;             // tied to the cluster of that read
  Revision token_;               // the token of its first lock, which marks its own writes

  std::uint64_t round_ = 0;
  StoredPlace place_;          // what the reader has reported
  Revision advanced_;          // the highest place of an advance()
  Revision stored_;            // the place in the key
  Revision received_message_;  // the highest `last_message` that note_received() has covered
  Revision stored_received_;   // StoredPlace::received in the key
  Revision key_revision_;      // of the newest write of the key that is known

  bool is_storing_ = false;
  bool is_timer_set_ = false;
  std::optional<Clock::time_point> stored_at_;  // when the last write began
  Waiters store_waiters_;
  std::vector<Client::Callback> close_waiters_;
  std::optional<Outcome> close_outcome_;
  std::optional<Error> error_;
  Waiters waiters_;
};

}  // namespace paxledger::client
