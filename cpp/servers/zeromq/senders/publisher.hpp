// Stores the messages of one entry: it sends the commands of a PublishQueue, and never gives up.
#pragma once

#include "client/bus/upload.hpp"
#include "servers/zeromq/logic/publish_queue.hpp"
#include "servers/zeromq/services.hpp"
#include "servers/zeromq/tally.hpp"

namespace paxledger::zeromq {

class Publisher {
 public:
  // `resume` is called whenever a full backlog has room again.
  Publisher(Services& services, Tally& tally, std::string_view topic, std::function<void()> resume);

  // Begins to store. Before that, messages are only buffered: the topic needs its readers first.
  void start();
  // As PublishQueue::add(). The messages of one turn of the loop share a command. If a large value
  // is all of `buffer`, this takes that string instead of a copy.
  void add(std::string_view value, std::string& buffer, PublishQueue::Stored stored = {});
  // Call it when other entries, or a new limit, may have made room.
  void review_backlog();
  // Only buffers while `must_wait` returns true, but no longer than `time_max`.
  void hold_while(std::function<bool()> must_wait, Duration time_max);
  // Deletes the counter. Precondition: the queue is empty, and stays so.
  void finish();

  [[nodiscard]] const PublishQueue& queue() const { return queue_; }
  [[nodiscard]] const Backlog& backlog() const { return backlog_; }
  // Returns why the last command has failed, or an empty text.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  void check_hold(Instant deadline);
  void send_soon();
  void send();
  void on_answer(const PublishQueue::Attempt& attempt, const client::Outcome& outcome);
  void upload_next();
  void on_uploaded(const Result<void>& stored);
  void pause_for(std::string problem);

  Services& services_;
  Tally& tally_;
  const std::function<void()> resume_;
  const std::string topic_prefix_;
  PublishQueue queue_;
  Backlog backlog_{services_.backlogs};
  Callbacks callbacks_{services_.loop};

  // It keeps its parts after a failure, so that a full topic does not get them again and again.
  std::shared_ptr<client::Upload> upload_;
  bool is_uploading_ = false;
  bool is_started_ = false;
  bool is_send_due_ = false;
  net::Timer pause_;                 // after a failure
  std::function<bool()> must_wait_;  // set during a hold
  net::Timer hold_check_;
  std::string problem_;
};

}  // namespace paxledger::zeromq
