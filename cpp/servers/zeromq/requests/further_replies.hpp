// Brings the replies that follow the first one to the requesters of an entry.
//
// One watch gets the further replies of the whole topic (client/bus/reply_keys.hpp), whichever
// front has stored them. Nothing marks the last reply to a request. So an answered request is
// followed until more recent ones need its memory.
//
// Invariants:
//  1. The further replies to a request are passed on after its first reply, although another watch
//     brings that one.
//  2. Their indexes rise. A reply that its writer has stored twice is passed on once.
#pragma once

#include "client/bus/reply_keys.hpp"
#include "client/coordination/watch.hpp"
#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/logic/recent_map.hpp"

namespace paxledger::zeromq {

class FurtherReplies {
 public:
  // Without a value, the reply must be read from the history.
  using Deliver =
      std::function<void(const client::StoredReply&, const std::optional<SharedBytes>&)>;

  explicit FurtherReplies(const EntryParts& parts);

  // Call it when a request is stored that may be followed later.
  void expect(Revision request);
  // Call it when the first reply has been passed on. `bytes` is the memory that `deliver` owns.
  void follow(Revision request, Deliver deliver, std::size_t bytes);

 private:
  struct Followed {
    Deliver deliver;
    std::uint64_t last_index = 0;

    void pass_on(const client::StoredReply& reply, const std::optional<SharedBytes>& value);
  };

  void start_watch();
  void take_changes();
  void accept(const client::Change& change);
  void on_failed(const Error& error);

  const EntryParts parts_;
  Callbacks callbacks_{parts_.services.loop};
  std::shared_ptr<client::Watch> watch_;
  std::optional<Revision> begins_after_;  // the first request that the watch must cover
  net::Timer pause_;                      // after a failed start

  RecentMap<Revision, Followed> followed_;
  // The replies to other requests: most are those of other entries, and some have come early.
  RecentMap<Revision, std::vector<client::StoredReply>> unclaimed_;
};

}  // namespace paxledger::zeromq
