// Reads the messages of a topic, or of all topics with a prefix, from any place on.
//
// A feed takes no messages, and no node remembers it. It asks for one page after the other
// (message_reads.hpp). Nodes also find the messages that the retention or a purge has dropped, for
// as long as the history has them.
//
// A *place* is a revision, and stands for the messages with a higher number. The number of a
// message is a place too, even within a batch. So a reader may drop its feed at any time, and open
// another one after the last message that it has used.
#pragma once

#include <memory>
#include <optional>

#include "base/async.hpp"
#include "client/bus/feed_batch.hpp"
#include "client/transport/background.hpp"
#include "core/kv/changes/moment.hpp"

namespace paxledger::client {

// As FeedQuery::kept_through, this stands for the revision at which the feed starts.
inline constexpr Revision kAllKept(UINT64_MAX);

struct FeedQuery {
  std::string topic;  // a name that recipes::check_name() accepts, unless it is a prefix
  bool is_prefix = false;
  // The feed begins after this moment, by default now. A place is a revision. See also kSinceAll.
  kv::Moment since;
  // Up to this number, it delivers only the messages that the topics keep when it reads them.
  // `since` revision 0 with kAllKept gives all kept messages, and then the new ones.
  Revision kept_through;
  // After a prune or a restore, it reports a gap and continues, instead of failing with `pruned`.
  bool skips_gaps = false;
  // The reader has had the messages up to this number. If those are gone, that is no error.
  Revision received;
  // The cluster stores the place, so a restore has brought it back together with the messages. The
  // feed then continues, if the topic has dropped nothing after the place.
  bool is_place_stored = false;
};

class FeedReader;

// One thread at a time reads it; any may close it. Dropping it ends it, too. No call blocks.
//
// Invariants:
//  1. The numbers of its messages rise, and none is left out without a gap or an error.
//  2. At most one request is under way, and none while a batch with messages waits for take(). So
//     a feed that nobody reads holds one batch: about 1 MiB, or one large message.
//  3. It outlasts every outage once it has started.
class Feed : public std::enable_shared_from_this<Feed> {
 public:
  // Make it with std::make_shared. The deadline of `call` is for each request of the start.
  Feed(Client& client, FeedQuery query, const CallOptions& call = {});

  // Calls `done` once no later message can be missed. The revision of the outcome is the place at
  // which the feed begins. Further calls wait for the first. A feed that begins at a revision needs
  // no answer for that, so it also starts in an outage.
  void start(const Client::Callback& done);

  // Returns the next batch, or null if none has arrived. A batch without messages only moves the
  // place. An error is final: pruned, damaged (lost_history.hpp), unauthorized, bad_request (a
  // place in the future), Reason::closed, or that of the start. With
  // `skips_gaps`, pruned means that the cluster was wiped, so that places have lost their meaning.
  [[nodiscard]] Result<std::shared_ptr<const FeedBatch>> take();
  // Calls `ready` once, when take() may have something. It runs under the lock of the Background,
  // on any thread, and perhaps within this call.
  void when_ready(std::function<void()> ready);
  void close();

 private:
  Detached run_start();
  Detached poll();
  [[nodiscard]] bool is_full() const;
  void add(FeedBatch batch);
  void fail(const Error& error);

  const std::shared_ptr<Background> background_;
  // The lock of the background guards the rest.
  const std::shared_ptr<FeedReader> reader_;
  std::vector<Client::Callback> start_waiters_;
  std::optional<Outcome> start_outcome_;
  bool is_polling_ = false;
  Revision through_;  // the place after the newest batch
  std::shared_ptr<FeedBatch> ready_;
  std::optional<Error> error_;
  Waiters waiters_;
};

}  // namespace paxledger::client
