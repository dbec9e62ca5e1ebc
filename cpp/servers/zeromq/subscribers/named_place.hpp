// The place of a named subscriber while one socket reads it, which may take several connections.
//
// A client::Subscriber has the lock of the name. So a second socket waits until the first has gone,
// at this front or at another.
//
// Invariant: the place that it stores lies before every message that was sent and is not settled.
#pragma once

#include "client/bus/subscriber.hpp"
#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/logic/number_runs.hpp"
#include "servers/zeromq/logic/page.hpp"

namespace paxledger::zeromq {

class NamedPlace {
 public:
  // It queues for the name at once. `circles` is that of the entry's report, and must outlive it.
  NamedPlace(const EntryParts& parts, std::uint64_t& circles);
  NamedPlace(const NamedPlace&) = delete;
  NamedPlace& operator=(const NamedPlace&) = delete;
  ~NamedPlace();

  // `changed` is called when the next three may have changed. It may be null.
  void when_changed(std::function<void()> changed) { changed_ = std::move(changed); }
  [[nodiscard]] const std::optional<Error>& error() const { return error_; }
  [[nodiscard]] bool is_held() const { return position_.is_held; }
  // Returns whether the reader must begin at start(): at first, and when another has moved the
  // place.
  [[nodiscard]] bool begin_new_round();
  [[nodiscard]] const client::StoredPlace& start() const { return start_; }
  // Returns whether it waits for another reader, and not for the cluster.
  [[nodiscard]] bool waits_for_reader() const;
  // Tries again after an outage.
  void tick();

  void note_sent(Page::Messages run);
  // Counts a message that the socket got, and that stands for no place.
  void note_filler() { ++fillers_; }
  // All up to `place` is sent or skipped.
  void note_read(Revision place, Revision last_message);
  // Settles the oldest messages, and stores that. The last `unconfirmed` ones are on their way.
  void settle(std::uint64_t count, std::uint64_t unconfirmed);
  // Takes the last messages back, because their connection has ended before they arrived.
  void take_back(std::uint64_t count);

  [[nodiscard]] std::uint64_t unsettled() const { return unsettled_.size(); }
  // Returns the place before the last `count` unsettled messages, or before all.
  [[nodiscard]] Revision before_last(std::uint64_t count) const;

 private:
  void open();
  void follow_position();

  const EntryParts parts_;
  std::uint64_t& circles_;
  Callbacks callbacks_{parts_.services.loop};
  std::function<void()> changed_;

  std::shared_ptr<client::Subscriber> subscriber_;  // null after an outage at its start
  client::Subscriber::Position position_;           // the newest
  std::optional<Error> error_;
  Instant waiting_since_;         // for the lock
  bool is_since_pruned_ = false;  // The history is shorter than the entry's `since`.

  std::uint64_t round_ = 0;  // to which the rest belongs
  client::StoredPlace start_;
  NumberRuns unsettled_;
  std::uint64_t fillers_ = 0;  // These are settled first. Messages of earlier rounds are some.
  Revision read_through_;
  Revision last_message_;  // the last one that it has sent or skipped
  bool has_advanced_ = false;
  bool has_new_ones_waiting_ = false;  // messages that no socket has received yet
};

}  // namespace paxledger::zeromq
