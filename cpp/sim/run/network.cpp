#include "sim/run/network.hpp"

#include <algorithm>
#include <chrono>

namespace paxledger::sim {

namespace {

using std::chrono::microseconds;

constexpr std::uint64_t kCalmLatencyUsMax = 500;
constexpr std::int64_t kSlowFactor = 20;
constexpr std::size_t kHeaderBytes = 40;
constexpr Duration kQueueMax = std::chrono::seconds(10);  // further data is dropped
constexpr std::size_t kStalledMessagesMax = 256;          // in one lane; further ones are dropped

}  // namespace

Duration Network::latency() {
  if (calm_) return microseconds(prng_.between(1, kCalmLatencyUsMax));
  Duration delay = microseconds(prng_.between(profile_.latency_us_min, profile_.latency_us_max));
  if (profile_.slow_permille > 0 && prng_.chance(profile_.slow_permille, 1000)) {
    delay *= kSlowFactor;
  }
  return delay;
}

Duration Network::distance_of(const Link& link) const {
  const std::vector<SiteProfile>& sites = profile_.sites;
  const auto site_of = [&sites](NodeId node) {
    return std::ranges::find_if(sites, [node](const SiteProfile& site) {
      return std::ranges::count(site.nodes, node.value()) != 0;
    });
  };
  const auto from = site_of(link.from);
  const auto to = site_of(link.to);
  if (calm_ || from == sites.end() || to == sites.end()) return Duration::zero();
  return microseconds(from->round_trips_us[static_cast<std::size_t>(to - sites.begin())] / 2);
}

Instant Network::keep_order(const Link& link, Instant arrival) {
  Instant& last = last_arrival_[link];
  last = std::max(arrival, last + Duration(1));
  return last;
}

std::uint64_t Network::bandwidth_of(const Link& link) const {
  const std::uint64_t usual = calm_ ? 0 : profile_.bytes_per_second;
  const std::uint64_t limit = effect_on(link).bytes_per_second;
  return usual == 0 || limit == 0 ? usual + limit : std::min(usual, limit);
}

std::optional<Duration> Network::enqueue(const Link& link, std::size_t bytes, Duration delay,
                                         Instant now) {
  Queue& queue = queues_[link];
  if (queue.sent_until > now + kQueueMax) return std::nullopt;
  const Duration sending((kHeaderBytes + bytes) * 1'000'000'000 / bandwidth_of(link));
  queue.sent_until = std::max(queue.sent_until, now) + sending;
  queue.last_arrival = std::max(queue.sent_until + delay, queue.last_arrival + Duration(1));
  while (!queue.entries.empty() && queue.entries.front().arrival <= now) queue.entries.pop_front();
  queue.entries.push_back({now, queue.last_arrival});
  return queue.last_arrival - now;
}

std::optional<Duration> Network::backlog_age(const Link& link, Instant now) const {
  if (!is_busy(link, now)) return std::nullopt;
  const auto oldest = std::ranges::partition_point(
      queues_.at(link).entries, [now](const Queue::Entry& entry) { return entry.arrival <= now; });
  return now - oldest->sent;
}

std::optional<Network::Fate> Network::fate_by_size(const Link& link, std::uint64_t id,
                                                   const paxos::Message& message) {
  const LinkEffect effect = effect_on(link);
  if (effect.drop_large_permille == 0) return std::nullopt;
  const std::pair lane(link, wire::lane_of(message));
  if (!stalled_.contains(lane)) {
    const bool is_large = kHeaderBytes + wire::payload_bytes(message) > effect.above_bytes;
    if (!is_large || !prng_.chance(effect.drop_large_permille, 1000)) return std::nullopt;
    if (!effect.stalls) return Fate();
  }
  std::vector<std::uint64_t>& waiting = stalled_[lane];
  if (waiting.size() == kStalledMessagesMax) return Fate();
  waiting.push_back(id);
  return Fate{.is_stalled = true};
}

std::vector<std::uint64_t> Network::release(const Link& link) {
  std::vector<std::uint64_t> ids;
  for (const wire::Lane lane : {wire::Lane::control, wire::Lane::data}) {
    const auto waiting = stalled_.extract({link, lane});
    if (!waiting.empty()) ids.insert(ids.end(), waiting.mapped().begin(), waiting.mapped().end());
  }
  return ids;
}

Network::Fate Network::fate_of(const Link& link, std::uint64_t id, const paxos::Message& message,
                               Instant now) {
  if (const auto by_size = fate_by_size(link, id, message)) return *by_size;
  Fate fate;
  Duration delay = latency();
  const LinkEffect effect = effect_on(link);
  if (!calm_ && profile_.drop_permille > 0 && prng_.chance(profile_.drop_permille, 1000)) {
    return fate;
  }
  if (effect.drop_permille > 0 && prng_.chance(effect.drop_permille, 1000)) return fate;
  delay += distance_of(link) + effect.delay;
  if (effect.jitter > Duration::zero()) {
    delay += Duration(prng_.below(static_cast<std::uint64_t>(effect.jitter.count()) + 1));
  }
  bool overtaken = false;
  if (effect.reorder_permille > 0 && prng_.chance(effect.reorder_permille, 1000)) {
    overtaken = true;
    delay += 3 * latency();
  }
  const bool ordered = profile_.in_order && !overtaken;
  fate.is_queued = bandwidth_of(link) > 0 && wire::lane_of(message) == wire::Lane::data;
  if (fate.is_queued) {
    fate.arrives_after = enqueue(link, wire::payload_bytes(message), delay, now);
    if (!fate.arrives_after) return fate;
  } else {
    fate.arrives_after = ordered ? keep_order(link, now + delay) - now : delay;
  }
  const std::uint64_t twice = (calm_ ? 0 : profile_.duplicate_permille) + effect.duplicate_permille;
  if (twice > 0 && prng_.chance(std::min<std::uint64_t>(twice, 1000), 1000)) {
    fate.copy_after = *fate.arrives_after + 10 * latency();
  }
  return fate;
}

void Network::disturb(const Link& link, const LinkEffect& effect) {
  if (effect == LinkEffect{}) {
    effects_.erase(link);
  } else {
    effects_[link] = effect;
  }
}

}  // namespace paxledger::sim
