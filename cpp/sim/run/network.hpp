// The network of a simulated cluster: whether and when a message arrives.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "network/wire/peer/peer_lanes.hpp"
#include "sim/faults/fault.hpp"

namespace paxledger::sim {

// A region with some of the nodes.
struct SiteProfile {
  std::string name;
  std::vector<std::uint64_t> nodes;
  std::vector<std::uint64_t> round_trips_us;  // one for each site, in the order of the sites
};

// The network without faults.
struct NetworkProfile {
  std::uint64_t latency_us_min = 1;
  std::uint64_t latency_us_max = 1000;
  std::uint64_t drop_permille = 0;
  std::uint64_t duplicate_permille = 0;
  std::uint64_t slow_permille = 0;  // messages that take twenty times as long
  bool in_order = false;            // messages of one link do not overtake each other, as over TCP
  std::uint64_t bytes_per_second = 0;  // of each link; 0: no limit
  bool closes = false;                 // peers see the connections of a process close when it ends
  std::vector<SiteProfile> sites;
};

// Deterministic: equal seeds and calls give equal fates.
//
// On a link with a bandwidth, the messages of the lane `data` wait for each other, and those of
// `control` pass them. A stalled lane (LinkEffect::stalls) keeps its messages until release().
class Network {
 public:
  Network(NetworkProfile profile, Prng prng) : profile_(std::move(profile)), prng_(prng) {}

  struct Fate {
    std::optional<Duration> arrives_after;  // nothing: it is lost
    std::optional<Duration> copy_after;     // a second copy arrives, too
    bool is_queued = false;                 // the link has a bandwidth
    bool is_stalled = false;                // no arrival is known, but release() will return `id`
  };
  [[nodiscard]] Fate fate_of(const Link& link, std::uint64_t id, const paxos::Message& message,
                             Instant now);
  [[nodiscard]] Duration latency();

  // Whether data is on its way over a link with a bandwidth.
  [[nodiscard]] bool is_busy(const Link& link, Instant now) const {
    const auto queue = queues_.find(link);
    return queue != queues_.end() && queue->second.last_arrival > now;
  }
  // How long ago the oldest such data was sent; nothing if the link is not busy.
  [[nodiscard]] std::optional<Duration> backlog_age(const Link& link, Instant now) const;
  // Whether data waits in a stalled lane of the link.
  [[nodiscard]] bool is_stuck(const Link& link) const {
    return stalled_.contains({link, wire::Lane::data});
  }
  [[nodiscard]] bool has_queues() const { return !queues_.empty() || !stalled_.empty(); }
  // Ends the stalls of the link. Returns the ids of the messages that waited, in order.
  [[nodiscard]] std::vector<std::uint64_t> release(const Link& link);
  [[nodiscard]] std::uint64_t bandwidth_of(const Link& link) const;

  [[nodiscard]] LinkEffect effect_on(const Link& link) const {
    const auto found = effects_.find(link);
    return found == effects_.end() ? LinkEffect{} : found->second;
  }
  // Replaces the earlier effect on the link.
  void disturb(const Link& link, const LinkEffect& effect);
  // From now on no message is lost or slow.
  void calm_down() {
    calm_ = true;
    last_arrival_.clear();
  }
  void clear_effects() {
    effects_.clear();
    queues_.clear();
  }

 private:
  // The data that a link with a bandwidth has taken.
  struct Queue {
    struct Entry {
      Instant sent;
      Instant arrival;
    };
    Instant sent_until;
    Instant last_arrival;
    std::deque<Entry> entries;  // in order; the first ones may have arrived
  };

  // Returns the fate of a message that is too large for its link, or waits behind such a message.
  [[nodiscard]] std::optional<Fate> fate_by_size(const Link& link, std::uint64_t id,
                                                 const paxos::Message& message);
  // The time until data has left and arrived, if there is room for it in the queue.
  [[nodiscard]] std::optional<Duration> enqueue(const Link& link, std::size_t bytes, Duration delay,
                                                Instant now);
  // Returns half the round trip between the sites of the two nodes.
  [[nodiscard]] Duration distance_of(const Link& link) const;
  [[nodiscard]] Instant keep_order(const Link& link, Instant arrival);

  NetworkProfile profile_;
  Prng prng_;
  bool calm_ = false;
  std::map<Link, LinkEffect> effects_;
  std::map<Link, Instant> last_arrival_;
  std::map<Link, Queue> queues_;
  std::map<std::pair<Link, wire::Lane>, std::vector<std::uint64_t>> stalled_;
};

}  // namespace paxledger::sim
