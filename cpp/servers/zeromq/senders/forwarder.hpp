// Stores the messages of one journal in the cluster, and never gives up.
//
// It reads a window of the journal into a PublishQueue, and sends the commands of that queue.
//
// Invariant: it sends nothing while an adopted journal of its topic, older than its own, has
// messages. So the order of a sender survives a crash of the front.
#pragma once

#include "client/bus/upload.hpp"
#include "servers/zeromq/journal/journal.hpp"
#include "servers/zeromq/logic/publish_queue.hpp"
#include "servers/zeromq/services.hpp"
#include "servers/zeromq/tally.hpp"

namespace paxledger::zeromq {

class Forwarder {
 public:
  // Both are empty for an adopted journal.
  struct Hooks {
    std::function<void()> confirmed;  // The journal has become shorter.
    // Damage has taken messages that somebody waits for. Their callbacks never run.
    std::function<void()> lose_requests;
  };

  Forwarder(Services& services, Tally& tally, Journal journal, Hooks hooks);
  // Adopts a journal.
  Forwarder(Services& services, Tally& tally, JournalRemains remains);
  ~Forwarder();

  // Begins to store. Before that, messages only wait: the topic needs its readers first.
  void start();
  // Only keeps messages while `must_wait` returns true, but no longer than `time_max`.
  void hold_while(std::function<bool()> must_wait, Duration time_max);
  void append(std::string_view value, PublishQueue::Stored stored) {
    if (journal_.empty()) progressed_at_ = services_.loop.now();
    if (stored) waiters_.emplace_back(journal_.end(), std::move(stored));
    journal_.append(value);
  }
  // Writes what was appended, and sends it.
  void write();
  void tick();
  // Removes the journal and its counter, or leaves both for the next front. Nothing else may be
  // called afterwards, except the functions below.
  void close();

  [[nodiscard]] const Journal& journal() const { return journal_; }
  // Returns the size of the messages that are not confirmed.
  [[nodiscard]] std::uint64_t bytes() const { return journal_.unread_bytes() + window_.bytes(); }
  // Returns for how long messages have waited while the cluster has confirmed none.
  [[nodiscard]] Duration time_without_progress() const;
  [[nodiscard]] bool must_follow_older_journal() const;
  // Returns why the last command has failed, or an empty text.
  [[nodiscard]] const std::string& problem() const { return problem_; }
  void add_to(EntryReport& report) const;

 private:
  void check_hold(Instant deadline);
  void send();
  void read_counter();
  void fill_window();
  void skip_damage(std::uint64_t index);
  void enqueue(const Journal::Record& record);
  void on_answer(const PublishQueue::Attempt& attempt, const client::Outcome& outcome);
  void note_confirmed();
  void upload_next();
  void on_uploaded(const Result<void>& stored);
  void pause_for(std::string problem);

  Services& services_;
  Tally& tally_;
  const Hooks hooks_;
  Journal journal_;
  const std::string topic_prefix_;
  PublishQueue queue_;
  Backlog window_{services_.window_room};
  Callbacks callbacks_{services_.loop};

  std::optional<Journal::Record> after_damage_;  // It waits until the queue is empty.
  std::deque<std::pair<std::uint64_t, PublishQueue::Stored>> waiters_;  // by index, until queued
  // It keeps its parts after a failure, so that a full topic does not get them again and again.
  std::shared_ptr<client::Upload> upload_;
  bool is_uploading_ = false;
  bool is_started_ = false;
  bool knows_counter_ = true;
  bool is_reading_counter_ = false;
  Instant progressed_at_;
  net::Timer pause_;                 // after a failure
  std::function<bool()> must_wait_;  // set during a hold
  net::Timer hold_check_;
  std::string problem_;
};

}  // namespace paxledger::zeromq
