// Makes the requests of a feed (feed.hpp), one batch at a time.
//
// A command with k messages has one revision R, and its messages have the numbers R - k + 1 to R.
// Three rules follow from that:
//  1. A place may lie within a command. So the messages up to the place are filtered by number.
//  2. A page that ends before R has not passed R - 1. So a place is only ever the number of a
//     message, or the revision of a whole command.
//  3. The changes of a revision come by keys. So a feed of several topics waits for the whole
//     revision, and sorts it.
#pragma once

#include "client/bus/feed.hpp"
#include "client/bus/history_start.hpp"
#include "client/bus/kept_messages.hpp"
#include "client/coordination/lost_history.hpp"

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
  Async<Result<Revision>> find_place();
  // Returns the part of the history that read() needs next.
  [[nodiscard]] PastRead next_read() const;
  Async<Result<FeedBatch>> read();
  [[nodiscard]] Result<FeedBatch> accept(const kv::ChangePage& page);
  // Returns whether each node says that it lacks the next changes. One that is away may have them.
  Async<bool> is_gone_everywhere();
  Async<Result<HistoryStart>> find_start_between_batches(Revision place);
  // Continues where the history begins. Gives `cause` if it may not, or cannot.
  Async<Result<FeedBatch>> bridge_gap(const Error& cause);
  // Chooses the state that has the messages up to `kept_through_`.
  Async<Result<void>> open_kept_state();
  void read_kept(Revision through, Revision state);
  void follow_after(Revision place);

  const std::shared_ptr<Background> background_;
  const AsyncCalls calls_{*background_};
  const FeedQuery query_;
  const kv::KeyRange range_;
  CallOptions call_;

  Revision place_;                    // All messages up to here were returned.
  Revision kept_through_;             // FeedQuery::kept_through, as a revision
  std::optional<KeptMessages> kept_;  // While this is set, it reads these, up to `next_`.
  kv::PastPlace next_;                // The next poll begins here.
  FeedBatch unfinished_;              // The last page has ended within the revision of these.
  std::optional<FeedGap> first_gap_;  // The start has found this.
  bool has_checked_origin_ = false;
  bool is_origin_missing_ = false;  // The last read has failed, because of a restore.
  std::optional<Clock::time_point> missing_since_;  // Since then, no node has had its place.
  std::optional<Revision> bridged_from_;            // the place at the last gap
};

}  // namespace paxledger::client
