// Creates, lists, rewinds and removes named subscribers. subscriber.hpp reads as one.
//
// All functions expect names that recipes::check_name() accepts. docs/reference/topics.md has the
// keys.
#pragma once

#include <optional>

#include "client/transport/client.hpp"
#include "core/kv/changes/moment.hpp"

namespace paxledger::client {

struct SubscriberKeys {
  SubscriberKeys(std::string_view its_topic, std::string_view its_name);

  // Returns what the keys of all places of a topic begin with.
  [[nodiscard]] static std::string prefix_of(std::string_view topic);
  // Returns the key that exists while the topic has subscribers. It makes nodes list the topic.
  [[nodiscard]] static std::string marker_of(std::string_view topic);
  // The errors for a subscriber key that does not exist, and for one with an invalid value.
  [[nodiscard]] Error missing() const;
  [[nodiscard]] Error invalid() const;

  std::string topic;
  std::string name;
  std::string place;  // the key
  std::string lock;   // the name for recipes::LockWaiter
};

// The value of a subscriber's key. The first two fields are those of a FeedQuery (feed.hpp).
struct StoredPlace {
  Revision after;
  Revision kept_through;
  Revision token;  // tells which reader wrote it; 0 after a creation or a rewind
  // If this is above `after`, the reader's socket has had the messages up to here. They come again
  // as long as they exist, because its program may have ended before it took them.
  Revision received;

  // The text always has the same size, so that a place can move at the data limit.
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<StoredPlace> parse(std::string_view value);
};

// A subscriber begins after this moment; kv::Moment() is now. Without one, it begins with the
// messages that the topic keeps at that time. See also kSinceAll (all_messages.hpp).
using SubscriberStart = std::optional<kv::Moment>;

// Outcome::count is 1 if it was created, and 0 if it existed.
void create_subscriber(Client& client, const SubscriberKeys& keys, const SubscriberStart& start,
                       const Client::Callback& done);
// Moves the place in either direction, also while a reader is connected. To deliver message N
// next, name the revision N - 1. Errors: not_found; pruned; bad_request (a future revision).
void rewind_subscriber(Client& client, const SubscriberKeys& keys, const SubscriberStart& start,
                       const Client::Callback& done);
// Outcome::count is 1 if it existed, and else 0. Its reader fails with not_found.
void remove_subscriber(Client& client, const SubscriberKeys& keys, const Client::Callback& done);

struct SubscriberStatus {
  enum class Pruning : std::uint8_t {
    safe,
    near,  // Only the oldest quarter of the history, or the nodes' memory, has its next message.
    overtaken,  // Messages that it has not had may be gone. Its reader gets `pruned`, or a gap.
    // The nodes cannot read their history at present, as on full disks. Or the upgrade to cluster
    // version 6 is not done; the lag is then unknown too.
    unknown,
  };

  std::string topic;
  std::string name;
  Revision place;
  std::uint64_t lag = 0;     // the messages after the place that the topic still keeps
  bool is_lag_exact = true;  // If not, further ones are only in the history.
  // The age of its next message in seconds, by the clock of this machine. Nothing if it has no next
  // message, or if the time is unknown.
  std::optional<double> age_s;
  std::string holder;         // "host:pid" of its reader; empty if it has none
  std::uint64_t waiting = 0;  // further readers that wait for the name
  Pruning pruning = Pruning::safe;
  bool is_only_in_memory = false;  // `pruning` is `near` because no disk has the place any more.
  // The subscriber is `overtaken` because of a restore, which lacks messages after its place.
  bool is_before_restore = false;
};
// Returns "safe", "near", "overtaken" or "unknown".
[[nodiscard]] std::string_view to_string(SubscriberStatus::Pruning pruning);

struct SubscriberQuery {
  std::string prefix;  // as in list_topics(); Topic::prefix() selects one topic
  // The setting `history`, if it is a duration and the caller knows it. Without it, `near` is
  // reported only once the cluster has begun to prune.
  std::optional<Duration> history;
  // Asks only whom a prune up to this revision would overtake. One in the future means now.
  std::optional<Revision> planned_prune;
};
// Lists the subscribers by topic and name. The deadline applies to each request.
void list_subscribers(Client& client, const SubscriberQuery& query, const CallOptions& call,
                      const Done<std::vector<SubscriberStatus>>& done);

}  // namespace paxledger::client
