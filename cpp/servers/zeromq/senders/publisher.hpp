// Takes the messages of one entry into its journal, and says when their senders must wait.
//
// A PUB socket drops what the front does not read, so it waits only for a full journal. A PUSH
// socket can wait without a loss. While the cluster stores, it gets no faster than that, so a flood
// does not fill the disk. While the cluster stores nothing, it too goes on into the journal.
#pragma once

#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/senders/forwarder.hpp"

namespace paxledger::zeromq {

class Publisher {
 public:
  struct Hooks {
    std::function<void()> resume;         // Senders that had to wait may have room.
    std::function<void()> lose_requests;  // as in Forwarder::Hooks
  };

  Publisher(const EntryParts& parts, Hooks hooks);

  // `stored` may be empty, and callbacks run in the order of the values. The journal has the value
  // at the end of this turn of the loop.
  void add(std::string_view value, PublishQueue::Stored stored = {});
  void tick();
  // Makes room for what waits in the sockets, also in a full journal.
  void begin_stop();
  // Closes the journal. No message may follow.
  void finish();

  [[nodiscard]] bool is_full() const {
    return (backlog_.is_full() && backlog_.bytes() >= bytes_at_stop_) ||
           !forwarder_.journal().problem().empty();
  }
  // Returns whether a sender that loses nothing by waiting should wait.
  [[nodiscard]] bool is_ahead() const { return is_full() || backlog_.bytes() >= ahead_bytes_; }

  [[nodiscard]] Forwarder& forwarder() { return forwarder_; }
  [[nodiscard]] const Forwarder& forwarder() const { return forwarder_; }

 private:
  void review();

  Services& services_;
  const std::function<void()> resume_;
  Forwarder forwarder_;
  Backlog backlog_{services_.journal_room};
  Callbacks callbacks_{services_.loop};

  std::uint64_t ahead_bytes_;        // With this backlog, PUSH sockets wait.
  std::uint64_t bytes_at_stop_ = 0;  // the backlog that a stop allows
  bool was_ahead_ = false;
  bool is_write_due_ = false;
};

}  // namespace paxledger::zeromq
