// A subscription without a name. It begins with its first prefix, or as far back as `since` says,
// and ends with its connection.
#pragma once

#include "servers/zeromq/subscribers/subscription.hpp"

namespace paxledger::zeromq {

class PlainSubscription final : public Subscription {
 public:
  explicit PlainSubscription(const Parts& parts) : Subscription(parts) {}

  void tick(Instant now) override;
  void drain() override;

 private:
  void on_subscribe() override;
  [[nodiscard]] Source source() override;
  void on_nothing_to_send() override;

  void find_start();
  void on_start_found(const client::Outcome& outcome);

  std::optional<kv::Moment> start_;           // set by the first prefix
  Instant asked_at_;                          // at that time
  std::optional<Revision> known_when_asked_;  // the newest revision that the front knew then
  std::shared_ptr<client::Feed> finder_;      // turns a `start_` in the past into a place
  bool is_asking_ = false;
  bool is_running_ = false;
  bool is_draining_ = false;
};

}  // namespace paxledger::zeromq
