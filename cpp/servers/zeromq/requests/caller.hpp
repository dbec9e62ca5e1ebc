// The requests of one REQ or DEALER socket, from their publish to their replies. With a routing id,
// it outlives its connection (routing_ids.hpp).
//
// At an entry without a group, the reply is the number of the message. At one with a group, it is
// the reply of a worker. A request that cannot succeed gets one frame that begins with "error: ".
//
// Invariant: numbers and "error: too large" come in the order of the requests. The first replies of
// workers come in the order in which they were stored.
#pragma once

#include <deque>
#include <list>
#include <map>

#include "client/bus/replies.hpp"
#include "servers/zeromq/requests/further_replies.hpp"
#include "servers/zeromq/requests/outbox.hpp"
#include "servers/zeromq/senders/publisher.hpp"

namespace paxledger::zeromq {

// What the callers of one entry share. It outlives them.
struct CallerParts {
  EntryParts entry;
  Publisher& publisher;
  std::shared_ptr<client::Replies> replies;  // null at an entry without a group
  FurtherReplies further{entry};
};

class Caller {
 public:
  explicit Caller(CallerParts& parts) : parts_(parts), outbox_(parts.entry) {}
  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;
  ~Caller();

  // Publishes a request. `event` is `message` or `too_large`.
  void ask(zmtp::Event event, zmtp::Frames frames, zmtp::SocketType type);

  [[nodiscard]] Outbox& outbox() { return outbox_; }
  [[nodiscard]] std::size_t unanswered() const { return unstored_.size() + at_workers_.size(); }
  [[nodiscard]] bool is_waiting() const { return unanswered() > 0 || !outbox_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return request_bytes_ + outbox_.bytes(); }

 private:
  struct Request {
    std::string envelope;  // in ZMTP
    std::uint64_t serial = 0;
    bool is_refused = false;
    bool takes_further_replies = false;
    client::Replies::Ticket ticket = 0;
  };

  void on_stored(std::uint64_t serial, Revision number);
  void on_answer(Revision number, const client::Answer& answer);
  void answer_refused();
  void refuse_first();
  void reply(Request request, SharedBytes value,
             std::optional<client::StoredReply> stored = std::nullopt);

  CallerParts& parts_;
  Callbacks callbacks_{parts_.entry.services.loop};
  Outbox outbox_;

  std::deque<Request> unstored_;
  std::map<Revision, Request> at_workers_;
  std::uint64_t last_serial_ = 0;
  std::size_t request_bytes_ = 0;
};
using Callers = std::list<Caller>;

[[nodiscard]] std::size_t bytes_of(const Callers& callers);
[[nodiscard]] bool is_any_waiting(const Callers& callers);

}  // namespace paxledger::zeromq
