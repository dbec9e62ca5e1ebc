#include "operations/local_cluster/move_lead.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <stop_token>
#include <thread>
#include <vector>

#include "base/try.hpp"
#include "client/transport/node_status.hpp"

namespace paxledger::local_cluster {
namespace {

using std::chrono::steady_clock;

constexpr auto kLeadPause = std::chrono::milliseconds(50);
// A node that has just started needs a moment until the leader hears it, and it has caught up.
constexpr auto kUnfitGrace = std::chrono::seconds(1);
constexpr auto kLeadCallTimeout = std::chrono::seconds(3);
constexpr auto kStatusTimeout = std::chrono::milliseconds(500);

std::string return_warning(const Leader& leader, NodeId node) {
  std::vector<std::uint32_t> preferred;
  for (const Leader::Node& each : leader.nodes) {
    if (!each.is_preferred || !leader.voters.contains(each.id)) continue;
    if (each.id == node.value()) return {};
    preferred.push_back(each.id);
  }
  if (preferred.empty()) return {};
  std::ranges::sort(preferred);
  return fmt::format(
      "the lead will return to node {}, which prefer_leader names, once that node has been "
      "healthy for a while",
      fmt::join(preferred, " or "));
}

bool follows_another(client::Client& client, std::size_t endpoint) {
  const client::CallOptions call{.deadline = kStatusTimeout, .endpoint = endpoint};
  const auto status =
      client::NodeStatus::parse(client.admin("status", {}, call).get().value.view());
  return status.has_leader() && status.leader != status.node;
}

Result<void> ask_for_lead(client::Client& client, const Leader& leader, NodeId node,
                          Duration timeout) {
  const std::uint32_t leads = leader.nodes.front().id;
  std::stop_source stop;
  const client::CallOptions call{.deadline = std::min<Duration>(timeout, kLeadCallTimeout),
                                 .endpoint = leader.endpoint,
                                 .stop = stop.get_token()};
  auto answer = client.admin("lead", fmt::format(R"({{"node": {}}})", node.value()), call);
  // The client repeats a refused request until its deadline, also at a node that leads no more.
  while (answer.wait_for(kLeadPause) != std::future_status::ready) {
    if (!stop.stop_requested() && follows_another(client, leader.endpoint)) stop.request_stop();
  }
  const auto outcome = answer.get();
  if (outcome.ok()) return {};
  if (stop.stop_requested() && outcome.code == ErrorCode::timeout) {
    return Error{ErrorCode::no_quorum, fmt::format("node {} has lost the lead meanwhile", leads)};
  }
  return outcome.error();
}

}  // namespace

Result<MovedLead> move_lead(client::Client& client, NodeId node, Duration timeout,
                            const Interrupted& interrupted) {
  const auto begin = steady_clock::now();
  for (;; std::this_thread::sleep_for(kLeadPause)) {
    if (interrupted && interrupted()) return Error{ErrorCode::shutting_down, "interrupted"};
    const Duration left = timeout - (steady_clock::now() - begin);
    ASSIGN_OR_RETURN(leader, find_leader_within(left, client, interrupted));
    const auto moved = ask_for_lead(client, leader, node, timeout);
    if (moved) return MovedLead{leader.nodes.front().id, return_warning(leader, node)};

    const Error& error = moved.error();
    const auto waited = steady_clock::now() - begin;
    if (error.code == ErrorCode::compare_failed) {
      if (waited >= std::min<Duration>(timeout, kUnfitGrace)) return error;
    } else if (!is_refusal(error.code) || waited >= timeout) {
      return error;
    }
  }
}

}  // namespace paxledger::local_cluster
