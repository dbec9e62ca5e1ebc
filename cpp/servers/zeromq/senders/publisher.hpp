// Stores the messages of one entry: it sends the commands of a PublishQueue, and never gives up.
#pragma once

#include "servers/zeromq/logic/publish_queue.hpp"
#include "servers/zeromq/services.hpp"
#include "servers/zeromq/tally.hpp"

namespace paxledger::zeromq {

class Publisher {
 public:
  // `confirmed` is called whenever the backlog has shrunk.
  Publisher(Services& services, Tally& tally, std::string_view topic,
            std::function<void()> confirmed);

  // Begins to store. Before that, messages are only buffered: the topic needs its retention first.
  void start();
  // As PublishQueue::add(). The messages of one turn of the loop share a command.
  void add(std::string_view value, PublishQueue::Stored stored = {});
  // Only buffers while `must_wait` returns true, but no longer than `time_max`.
  void hold_while(std::function<bool()> must_wait, Duration time_max);
  // Deletes the counter. Precondition: the queue is empty, and stays so.
  void finish();

  [[nodiscard]] const PublishQueue& queue() const { return queue_; }
  [[nodiscard]] std::size_t value_bytes_max() const { return value_bytes_max_; }
  // Returns why the last command has failed, or an empty text.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  void check_hold(Instant deadline);
  void send_soon();
  void send();
  void on_answer(const PublishQueue::Attempt& attempt, const client::Outcome& outcome);

  Services& services_;
  Tally& tally_;
  const std::function<void()> confirmed_;
  PublishQueue queue_;
  const std::size_t value_bytes_max_ = queue_.value_bytes_max();
  Callbacks callbacks_{services_.loop};

  bool is_started_ = false;
  bool is_send_due_ = false;
  net::Timer pause_;                 // after a failure
  std::function<bool()> must_wait_;  // set during a hold
  net::Timer hold_check_;
  std::string problem_;
};

}  // namespace paxledger::zeromq
