// A subscription with a stored place, which follows the receipts of its socket (receipts.hpp).
//
// A client::Subscriber has the lock of the name. So a second socket waits until the first has gone,
// at this front or at another.
//
// Invariant: the place that it reports lies before every matching message that is not settled.
#pragma once

#include <deque>

#include "client/bus/subscriber.hpp"
#include "servers/zeromq/logic/receipts.hpp"
#include "servers/zeromq/subscribers/subscription.hpp"

namespace paxledger::zeromq {

class NamedSubscription final : public Subscription {
 public:
  explicit NamedSubscription(const Parts& parts)
      : Subscription(parts), receipts_(parts.entry.resend) {}
  ~NamedSubscription() override;

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void on_output_empty() override;
  void tick(Instant now) override;
  void drain() override;
  void add_to(EntryReport& report) const override;

 private:
  void on_subscribe() override;
  [[nodiscard]] SharedFeed* source() override;
  void on_sent(const Page& page, const std::vector<Revision>& numbers) override;

  void open();
  void follow_position();
  void begin_round(const client::StoredPlace& place);
  void settle();

  std::shared_ptr<client::Subscriber> subscriber_;  // null until a prefix, and after an outage
  client::Subscriber::Position position_;
  // Up to this place, its messages and gaps differ from those that others read.
  Revision own_through_;
  std::optional<SharedFeed> own_feed_;

  Receipts receipts_;
  std::deque<Revision> unsettled_;    // the numbers of the messages of this round
  std::size_t unsettled_before_ = 0;  // messages of earlier rounds, which come before those
  Revision last_message_;             // the last one of this round that it has sent or skipped
  Instant waiting_since_;             // for the lock
  bool is_since_pruned_ = false;      // The history is shorter than the entry's `since`.
  bool has_subscribed_ = false;
  bool is_running_ = false;
  bool is_draining_ = false;
};

}  // namespace paxledger::zeromq
