#include "client/transport/dispatch/links.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::client {
namespace {

constexpr auto kOldNewsAfter = std::chrono::seconds(5);

// Either the machine answers, so that another try to connect ends quickly, or the last try is old.
bool is_worth_another_try(const std::optional<net::DialEvent>& obstacle, Clock::time_point now) {
  using Kind = net::DialEvent::Kind;
  if (!obstacle) return false;
  return obstacle->kind == Kind::closed || obstacle->kind == Kind::refused ||
         obstacle->kind == Kind::accepted || obstacle->began < now - kOldNewsAfter;
}

}  // namespace

Links::Links(const Options& options, bool has_key)
    : next_(options.endpoints.size()), has_key_(has_key) {
  invariant(!options.endpoints.empty(), "a dispatcher has somewhere to send to");
  links_.reserve(options.endpoints.size());
  for (const std::string& endpoint : options.endpoints) links_.emplace_back(endpoint, options);
  const auto at = [&](std::size_t place) {
    return options.order.empty() ? place : options.order[place];
  };
  for (std::size_t place = 0; place < size(); ++place) next_[at(place)] = at((place + 1) % size());
  first_ = at(0);
}

std::optional<std::size_t> Links::choose(const Request& request, Clock::time_point now) const {
  if (request.only_endpoint) return request.unable.any() ? std::nullopt : request.only_endpoint;
  for (const bool suspects_too : {false, true}) {
    std::size_t endpoint = request.next_endpoint;
    for (std::size_t i = 0; i < size(); ++i, endpoint = after(endpoint)) {
      const Link& link = links_[endpoint];
      if (link.is_down() || !link.other_cluster.empty() || request.unable[endpoint]) continue;
      if (suspects_too || !link.is_suspect(now)) return endpoint;
    }
  }
  if (!request.inability || request.is_write()) return std::nullopt;
  // Before the read fails: a node that was down may be back, and able to answer.
  for (std::size_t endpoint = 0; endpoint < size(); ++endpoint) {
    const Link& link = links_[endpoint];
    if (request.unable[endpoint] || request.redialled[endpoint]) continue;
    if (is_worth_another_try(link.obstacle(), now) && !link.is_suspect(now)) return endpoint;
  }
  return std::nullopt;
}

void Links::hand_over(std::size_t from, std::size_t to, RequestTable& requests) {
  for (auto& [id, request] : requests) {
    if (request.next_endpoint == from && !request.only_endpoint) request.next_endpoint = to;
  }
  for (const std::uint64_t id : std::exchange(links_[from].queue, {})) {
    Request* const request = requests.find(id);
    if (request == nullptr || !is_queued_at(*request, from)) continue;
    if (!request->only_endpoint && !request->unable[to]) request->endpoint = to;
    links_[request->endpoint].queue.push_back(id);
  }
}

std::size_t Links::count_down() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(links_, [](const Link& link) { return link.is_down(); }));
}

bool Links::are_all_down() const {
  return std::ranges::all_of(links_, [](const Link& link) { return link.is_down(); });
}

bool Links::has_polls() const {
  return std::ranges::any_of(links_, [](const Link& link) { return !link.polls.empty(); });
}

const Link* Links::find_other_cluster() const {
  for (const Link& link : links_) {
    if (!link.other_cluster.empty()) return &link;
  }
  return nullptr;
}

void Links::redial_lost() {
  for (Link& link : links_) link.redial_if_down();
}

void Links::note_trouble(Prng& prng, Clock::time_point now) {
  troubled_until_ = now + kSuspectTime;
  // If the trouble outlasts an election, perhaps only a node that was lost can serve.
  if (count_down() == 0 || (redial_at_ && now < *redial_at_)) return;
  const bool has_lasted = redial_at_ && now - *redial_at_ < kOldNewsAfter;
  if (has_lasted) redial_lost();
  redial_at_ = now + std::chrono::milliseconds(static_cast<std::int64_t>(prng.between(1000, 2000)));
}

void Links::check_invariants(const RequestTable& requests) const {
  std::vector<Backlog> sent(size());
  for (const auto& [id, request] : requests) {
    if (request.phase != Phase::sent) continue;
    invariant(request.only_endpoint.value_or(request.endpoint) == request.endpoint,
              "a request for one node is sent to no other");
    ++sent[request.endpoint].requests;
    sent[request.endpoint].bytes += request.command_bytes();
  }
  for (std::size_t endpoint = 0; endpoint < size(); ++endpoint) {
    const Link& link = links_[endpoint];
    invariant(link.backlog.requests == sent[endpoint].requests &&
                  link.backlog.bytes == sent[endpoint].bytes,
              "a link counts exactly the requests that wait for its node");
    invariant(!link.is_down() || link.polls.empty(), "no poll waits on a broken connection");
  }
}

}  // namespace paxledger::client
