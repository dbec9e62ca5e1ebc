// Makes the requests of a feed (feed.hpp), one batch at a time.
//
// As a rule, a batch is one page of read_messages(). A node says `pruned` if the topic may have had
// messages after the place that neither its run list nor the history has. The reader then finds the
// start of the history, and *bridges* the numbers up to there with the messages that are kept. That
// is a gap only if the topic has dropped a message that the reader needs.
#pragma once

#include "client/bus/feed.hpp"
#include "client/bus/history_start.hpp"
#include "client/bus/message_reads.hpp"

namespace paxledger::client {

// The reader's coroutines run under the lock of the Background, one at a time.
class FeedReader {
 public:
  FeedReader(std::shared_ptr<Background> background, FeedQuery query, const CallOptions& call);

  // Returns the place at which it begins.
  Async<Result<Revision>> start();
  // Waits for the next batch, which may be empty. After a failure that can pass, it pauses, and
  // gives an empty batch. So an error is final.
  Async<Result<FeedBatch>> next();

 private:
  // How to continue after `pruned`.
  struct Bridge {
    Revision end;
    std::optional<FeedGap> gap;
    bool needs_all_kept = false;  // A message that is dropped before it is read makes a gap.
  };

  Async<Result<Revision>> find_place();
  Async<Result<void>> begin_with_kept();

  [[nodiscard]] kv::MessageQuery next_query() const;
  Async<Result<FeedBatch>> read();
  // Tries whether the next message can be read.
  Async<ErrorCode> probe(CallOptions call);

  // Returns the number above which the reader must get every message.
  [[nodiscard]] Revision needed() const { return std::max({place_, excused_, query_.received}); }
  // Returns an empty batch, perhaps with a gap. Gives `cause` if the feed may not continue.
  Async<Result<FeedBatch>> handle_pruned(const Error& cause);
  // Returns nothing if the history seems to have the place.
  Async<Result<std::optional<Bridge>>> find_bridge(const Error& cause);
  // Returns whether a node that is away may still have the next messages.
  Async<bool> is_worth_waiting();

  const std::shared_ptr<Background> background_;
  const AsyncCalls calls_{*background_};
  const FeedQuery query_;
  CallOptions call_;

  Revision place_;         // All messages up to here were returned.
  Revision kept_through_;  // Up to here, it reads only the messages that are kept.
  Revision excused_;       // Up to here, a message that is gone is not missed.
  Revision began_at_;      // the newest revision at the start, if it begins with kSinceAll
  bool has_read_any_ = false;
  std::optional<FeedGap> first_gap_;                // The start has found this.
  std::optional<Clock::time_point> missing_since_;  // Since then, no node has had its place.
};

}  // namespace paxledger::client
