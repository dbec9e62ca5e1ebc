#include "client/transport/dispatch/leader_search.hpp"

#include <algorithm>
#include <utility>

namespace paxledger::client {
namespace {

// A client is busy if it completes kBusyRequests within kBusyWindow.
constexpr std::size_t kBusyRequests = 20;
constexpr Duration kBusyWindow = std::chrono::seconds(1);
// A larger write counts as several requests.
constexpr std::size_t kBytesPerRequest = std::size_t{32} << 10;

constexpr Duration kSearchPause = std::chrono::seconds(1);
constexpr int kSearchPauseDoublingsMax = 6;
constexpr int kDistanceSamplesMin = 3;
constexpr int kDistanceSamplesMax = 16;

bool needs_the_leader(const Request& request) {
  constexpr auto kLinearizable = kv::Consistency::linearizable;
  if (const auto* get = std::get_if<wire::GetRequest>(&request.body))
    return get->consistency == kLinearizable;
  if (const auto* view = std::get_if<wire::ViewRequest>(&request.body))
    return view->consistency == kLinearizable && !view->revision;
  return request.is_write();
}

}  // namespace

bool LeaderSearch::count(const Request& request, Clock::time_point now) {
  if (request.only_endpoint || !needs_the_leader(request)) return false;
  if (now - counted_since_ > kBusyWindow) {
    counted_since_ = now;
    requests_ = 0;
  }
  requests_ += 1 + request.command_bytes() / kBytesPerRequest;
  return requests_ >= kBusyRequests && now >= paused_until_;
}

void LeaderSearch::begin(std::size_t present) {
  search_ = {};
  search_.tried.set(present);
}

SearchStep LeaderSearch::take_present(const DistanceSample& sample) {
  if (sample.leader == kNobody) return SearchStep::stay;
  if (sample.leader == sample.node) {
    forget_failures();
    return SearchStep::stay;
  }
  search_.leader = sample.leader;
  search_.to_present = std::min(search_.to_present, sample.round_trip);
  return SearchStep::ask_candidate;
}

SearchStep LeaderSearch::take_candidate(const DistanceSample& sample, bool is_same_cluster) {
  // A leader that was deposed may not know it yet.
  if (sample.leader != sample.node || sample.leader != search_.leader)
    return SearchStep::next_candidate;
  search_.to_candidate = std::min(search_.to_candidate, sample.round_trip);
  const bool is_near = is_no_further(search_.to_candidate, search_.to_present);
  if (++search_.samples >= kDistanceSamplesMin && is_same_cluster && is_near)
    return SearchStep::move;
  return search_.samples < kDistanceSamplesMax ? SearchStep::ask_present : SearchStep::give_up;
}

// A client knows the id of a node only once that has answered, so it may have to try several.
LeaderSearch::Candidate LeaderSearch::next_candidate(const Links& links, Clock::time_point now) {
  const auto rank = [this](const Link& link) {
    return std::pair(link.node == search_.leader, !link.is_down());
  };
  std::optional<std::size_t> best;
  for (std::size_t endpoint = 0; endpoint < links.size(); ++endpoint) {
    const Link& link = links[endpoint];
    if (search_.tried[endpoint] || link.is_suspect(now) || !link.other_cluster.empty()) continue;
    if (link.is_avoided(now)) {
      if (link.node == search_.leader) return {.endpoint = best, .is_leader_avoided = true};
      continue;
    }
    if (!best || rank(link) > rank(links[*best])) best = endpoint;
  }
  if (best) search_.tried.set(*best);
  search_.to_candidate = Duration::max();
  return {.endpoint = best};
}

void LeaderSearch::end(bool has_failed, Clock::time_point now) {
  paused_until_ = now + kSearchPause * (1 << failures_);
  if (has_failed) failures_ = std::min(failures_ + 1, kSearchPauseDoublingsMax);
}

}  // namespace paxledger::client
