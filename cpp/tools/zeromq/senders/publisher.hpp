// Stores the messages of one entry: it sends the commands of a PublishQueue, and never gives up.
#pragma once

#include "tools/zeromq/logic/publish_queue.hpp"
#include "tools/zeromq/services.hpp"
#include "tools/zeromq/tally.hpp"

namespace paxledger::zeromq {

class Publisher {
 public:
  // `confirmed` is called whenever the backlog has shrunk.
  Publisher(Services& services, Tally& tally, std::string_view topic,
            std::function<void()> confirmed);

  // Until this is called, it only buffers. The topic needs its retention first.
  void start();
  // As PublishQueue::add(). The messages of one turn of the loop share a command.
  void add(std::string_view value, PublishQueue::Stored stored = {});
  // Deletes the counter. Precondition: the queue is empty, and stays so.
  void finish();

  [[nodiscard]] const PublishQueue& queue() const { return queue_; }
  [[nodiscard]] std::size_t value_bytes_max() const { return value_bytes_max_; }
  // Returns why the last command has failed, or an empty text.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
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
  net::Timer pause_;  // after a failure
  std::string problem_;
};

}  // namespace paxledger::zeromq
