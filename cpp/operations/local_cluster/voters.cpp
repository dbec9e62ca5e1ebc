#include "operations/local_cluster/voters.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <thread>

#include "base/json/text.hpp"
#include "base/try.hpp"
#include "client/transport/node_status.hpp"

namespace paxledger::local_cluster {
namespace {

using Json = nlohmann::ordered_json;
using Clock = std::chrono::steady_clock;

constexpr auto kRetryInterval = std::chrono::milliseconds(50);
constexpr auto kElectionTimeout = std::chrono::seconds(5);
constexpr auto kCallTimeout = std::chrono::seconds(1);

// Nothing if the node does not answer, or does not lead.
std::optional<Leader> parse_leader(std::size_t endpoint, const client::Outcome& answer) {
  const auto status = client::NodeStatus::parse(answer.value.view());
  if (!status.is_ready_leader() || status.voters.empty()) return std::nullopt;
  Leader leader{endpoint, status.epoch, Voters(status.voters.begin(), status.voters.end())};
  leader.nodes.push_back({status.node, true, status.height, status.is_preferred()});
  for (const client::PeerView& peer : status.peers) {
    leader.nodes.push_back(
        {peer.node, peer.is_heard(), peer.height, peer.is_preferred(), peer.loses_data()});
  }
  return leader;
}

// Returns false once it is interrupted.
bool sleep(const Interrupted& interrupted) {
  std::this_thread::sleep_for(kRetryInterval);
  return !interrupted || !interrupted();
}

bool may_work_later(ErrorCode code) {
  return is_refusal(code) || code == ErrorCode::compare_failed || code == ErrorCode::timeout;
}

}  // namespace

Result<Leader> find_leader_within(Duration timeout, client::Client& client,
                                  const Interrupted& interrupted) {
  const auto until = Clock::now() + timeout;
  do {
    const auto wait = std::clamp<Duration>(until - Clock::now(), kRetryInterval, kCallTimeout);
    std::vector<std::future<client::Outcome>> answers;
    answers.reserve(client.options().endpoints.size());
    for (std::size_t i = 0; i < client.options().endpoints.size(); ++i) {
      answers.push_back(client.admin("status", {}, {.deadline = wait, .endpoint = i}));
    }
    for (std::size_t i = 0; i < answers.size(); ++i) {
      if (auto leader = parse_leader(i, answers[i].get())) return std::move(*leader);
    }
    if (!sleep(interrupted)) return Error{ErrorCode::shutting_down, "interrupted"};
  } while (Clock::now() < until);
  return Error{ErrorCode::no_quorum, "no node leads now; `paxledger status` shows them"};
}

Result<Leader> find_leader(client::Client& client, const Interrupted& interrupted) {
  return find_leader_within(client.options().deadline, client, interrupted);
}

Result<void> check_data_reaches(const Voters& voters, const Leader& leader) {
  std::vector<std::uint32_t> starved;
  std::size_t reached = 0;
  for (const Leader::Node& node : leader.nodes) {
    if (!voters.contains(node.id) || !node.heard) continue;
    if (node.is_starved) starved.push_back(node.id);
    reached += node.is_starved ? 0 : 1;
  }
  if (starved.empty() || reached > voters.size() / 2) return {};
  return Error{
      ErrorCode::no_quorum,
      fmt::format("the voters {} would have no majority, because the leader's large packets "
                  "do not reach node {}; check the MTU first",
                  fmt::join(voters, ", "), fmt::join(starved, " or "))};
}

Result<Voters> change_voters(client::Client& client, Duration timeout, const EditVoters& edit,
                             const Interrupted& interrupted) {
  const auto until = Clock::now() + timeout;
  for (;;) {
    ASSIGN_OR_RETURN(leader, find_leader_within(std::min<Duration>(timeout, kElectionTimeout),
                                                client, interrupted));
    Voters voters = leader.voters;
    edit(voters, leader);
    if (voters == leader.voters) return voters;
    RETURN_IF_ERROR(check_data_reaches(voters, leader));
    const Json wanted = {{"epoch", leader.epoch}, {"voters", voters}};
    const auto outcome = client
                             .admin("voters", json::to_text(wanted),
                                    {.deadline = kCallTimeout, .endpoint = leader.endpoint})
                             .get();
    if (outcome.ok()) return voters;
    if (!may_work_later(outcome.code) || Clock::now() >= until) return outcome.error();
    if (!sleep(interrupted)) return Error{ErrorCode::shutting_down, "interrupted"};
  }
}

}  // namespace paxledger::local_cluster
