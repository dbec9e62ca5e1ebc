// One place to wait for the messages of several members, and for several watches.
//
// The members share one *prefetch limit*. Dividing it among them would waste the share of each
// empty topic. So each member first only waits until its group has a message. The inbox then lets
// one ready member at a time take as many as the limit allows: the one with the highest priority,
// and among equals the one whose turn is longest ago. All of this runs on the client's threads, and
// the reader wakes only when there is something to read.
//
// A watch has a buffer of its own, so the inbox only signals that it is worth reading.
#pragma once

#include <deque>
#include <list>

#include "client/bus/member.hpp"
#include "client/coordination/watch.hpp"

namespace paxledger::client {

// Thread-safe. Its members and watches must be of its client, and nobody else may read them.
//
// Invariants:
//  1. At most one take is under way.
//  2. A take asks for no more than the limit, less the unsettled messages of all members. Those of
//     a removed member count too.
class Inbox : public std::enable_shared_from_this<Inbox> {
 public:
  using SourceId = std::uint64_t;  // The caller chooses one for each member and watch.
  using Delivery = std::pair<SourceId, std::shared_ptr<Message>>;
  struct Arrivals {
    std::vector<Delivery> messages;                    // All are held; none is in doubt.
    std::vector<std::pair<SourceId, Error>> failures;  // members that failed and were removed
    std::vector<SourceId> signalled;
  };

  // The inbox closes when the last copy of this pointer is gone.
  static std::shared_ptr<Inbox> open(Client& client);

  // The inbox does not keep the member open. A member may be added again, with the same id.
  void add(SourceId id, Member& member, int priority);
  // The member stays open. Messages that take() has not returned go back, as unseen.
  void remove(SourceId id);
  // A lower limit gives nothing back. The limit is 0 at first.
  void set_prefetch(std::size_t count);

  // Both make take() list the id once: now, or when the watch may have something.
  void signal(SourceId id);
  void signal_when_ready(SourceId id, Watch& watch);

  // Returns what has arrived, with at most `count` messages.
  [[nodiscard]] Arrivals take(std::size_t count);
  // Calls `ready` when take() may have something, or the inbox is closed.
  void when_ready(std::function<void()> ready);
  // Removes all members.
  void close();

  // Only open() calls this.
  explicit Inbox(Client& client) : background_(client.background()) {}

 private:
  friend Member;

  struct Source {
    std::shared_ptr<Member> member;
    SourceId id = 0;
    int priority = 0;
    bool is_removed = false;
    std::shared_ptr<Fetch> fetch;  // Without one, the member is ready, unless it is removed.
  };
  using SourcePointer = std::shared_ptr<Source>;

  // Starts a take if there is room, and wakes the reader. Every event calls this.
  void advance();
  void start_take();
  void start_fetch(const SourcePointer& source, Fetch::Goal goal, std::size_t count);
  void on_fetched(const SourcePointer& source, const Outcome& outcome);
  void withdraw(Source& source);
  [[nodiscard]] bool is_ready() const;

  const std::shared_ptr<Background> background_;
  std::list<SourcePointer> sources_;  // The member that took last is at the end.
  std::size_t prefetch_ = 0;
  bool is_taking_ = false;
  bool is_closed_ = false;
  std::deque<Delivery> messages_;
  std::vector<std::pair<SourceId, Error>> failures_;
  std::vector<SourceId> signalled_;
  Waiters waiters_;
};

}  // namespace paxledger::client
