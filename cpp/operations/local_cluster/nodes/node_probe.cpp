#include "operations/local_cluster/nodes/node_probe.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/try.hpp"
#include "client/membership/client_options.hpp"
#include "client/transport/node_status.hpp"

namespace paxledger::local_cluster {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Clock = std::chrono::steady_clock;

constexpr auto kMajorityTimeout = seconds(3);
// A follower's read takes two round trips between nodes, and each may take 300 ms.
constexpr auto kReadyReadTimeout = milliseconds(1500);

}  // namespace

Result<std::unique_ptr<client::Client>> NodeProbe::connect() const {
  ASSIGN_OR_RETURN(options, membership::client_options(configuration()));
  return client::Client::connect(std::move(options));
}

client::CallOptions NodeProbe::call_to(NodeId node) const {
  const auto ids = configuration().node_ids();
  return {
      .deadline = milliseconds(500),
      .endpoint = static_cast<std::size_t>(std::find(ids.begin(), ids.end(), node) - ids.begin())};
}

Result<std::vector<health::NodeReport>> NodeProbe::ask_nodes() const {
  ASSIGN_OR_RETURN(client, connect());
  const std::vector<NodeId> here = configuration().nodes_here();
  std::vector<health::NodeReport> reports;
  for (const NodeId node : configuration().node_ids()) {
    const auto status = context_.await(client->admin("status", {}, call_to(node)));
    health::NodeReport report{client::NodeStatus::parse(status.value.view()), status.ok()};
    report.node = node.value();
    if (std::ranges::count(here, node) > 0) report.process = to_string(processes_.state_of(node));
    reports.push_back(std::move(report));
  }
  return reports;
}

client::NodeStatus NodeProbe::newest_status() const {
  client::NodeStatus newest;
  const auto client = connect();
  if (!client) return newest;
  const auto rank = [](const client::NodeStatus& status) {
    return std::pair(status.is_serving(), status.epoch);
  };
  for (const NodeId node : configuration().nodes_here()) {
    if (processes_.state_of(node) != ProcessState::running) continue;
    const auto answer = context_.await((*client)->admin("status", {}, call_to(node)));
    auto status = client::NodeStatus::parse(answer.value.view());
    if (!newest.is_parsed || rank(status) > rank(newest)) newest = std::move(status);
  }
  return newest;
}

bool NodeProbe::has_majority() const {
  const auto client = connect();
  if (!client) return false;
  const auto outcome = context_.await((*client)->get(
      "paxledger/ready", kv::Consistency::linearizable, {.deadline = kMajorityTimeout}));
  return outcome.ok() || outcome.code == ErrorCode::not_found;
}

std::string NodeProbe::why_not_new() const {
  const auto client = connect();
  if (!client) return {};
  for (const NodeId node : configuration().node_ids()) {
    const auto status = context_.await((*client)->admin("status", {}, call_to(node)));
    if (status.code == ErrorCode::unauthorized) {
      return names({node}) + " does not know the key of this machine. " +
             (configuration().nodes_version > 0
                  ? "To join again, empty this folder, and use `paxledger member replace` there"
                  : "Write it into the cluster.yaml there, and run `paxledger restart`");
    }
    if (status.height > Height(0)) {
      return names({node}) + " has a history, so the cluster is not new: start the others first";
    }
  }
  return {};
}

bool NodeProbe::is_spare(client::Client& client, NodeId node) const {
  for (const NodeId other : configuration().node_ids()) {
    if (other == node) continue;
    const auto answer = context_.await(client.admin("status", {}, call_to(other)));
    const auto status = client::NodeStatus::parse(answer.value.view());
    if (status.is_serving()) return !status.has_voter(node.value());
  }
  return false;
}

Result<void> NodeProbe::wait_for(const std::vector<NodeId>& nodes, Need need, Duration timeout,
                                 Duration timeout_for_all) const {
  constexpr auto kReportInterval = seconds(2);
  constexpr auto kSettleTimeout = seconds(2);  // so that the problems of all nodes are known
  ASSIGN_OR_RETURN(client, connect());
  const std::size_t quorum = need == Need::ready ? nodes.size() / 2 + 1 : 1;
  const auto begin = Clock::now();
  auto next_report = begin + kReportInterval;
  for (;;) {
    std::vector<std::pair<NodeId, std::future<client::Outcome>>> answers;
    for (const NodeId node : nodes) {
      if (processes_.state_of(node) != ProcessState::running) continue;
      client::CallOptions read = call_to(node);
      read.deadline = kReadyReadTimeout;
      answers.emplace_back(node,
                           need == Need::ready
                               ? client->get("paxledger/ready", kv::Consistency::linearizable, read)
                               : client->admin("status", {}, call_to(node)));
    }
    std::vector<std::string> missing;
    Result<void> refusal;
    bool serves = false;  // Not all of `nodes` need be voters, so a read says more than a count.
    for (auto& [node, answer] : answers) {
      const auto outcome = context_.await(std::move(answer));
      const bool has_answered = outcome.ok() || outcome.code == ErrorCode::not_found;
      serves |= has_answered && need == Need::ready;
      if (has_answered) continue;
      if (need == Need::ready && is_spare(*client, node)) continue;
      missing.push_back(fmt::format("{} is not ready: {}", names({node}), outcome.error().message));
      const bool refused =
          outcome.code == ErrorCode::bad_request || outcome.code == ErrorCode::unauthorized;
      if (refused) refusal = outcome.error();
    }
    RETURN_IF_ERROR(context_.sleep());
    const auto waited = Clock::now() - begin;
    const bool settled = missing.empty() || waited >= kSettleTimeout;
    if (!refusal && settled) return refusal;
    if (answers.size() < quorum && !serves && settled) {
      return Error{ErrorCode::no_quorum,
                   fmt::format("no quorum: {} of {} nodes are running, {} are needed",
                               answers.size(), nodes.size(), quorum)};
    }
    if (missing.empty()) return {};
    if (missing.size() < answers.size() && waited >= timeout_for_all) {
      for (const std::string& line : missing) context_.tell(line);
      return {};
    }
    if (waited >= timeout)
      return Error{ErrorCode::no_quorum, fmt::format("{}", fmt::join(missing, "\n"))};
    if (Clock::now() >= next_report) {
      context_.tell(missing.front());
      next_report += kReportInterval;
    }
  }
}

void NodeProbe::wait_for_version() const {
  constexpr auto kRiseTimeout = seconds(6);
  const auto client = connect();
  if (!client || configuration().nodes_here().size() < configuration().nodes.size()) return;
  for (const auto until = Clock::now() + kRiseTimeout; Clock::now() < until;) {
    std::uint32_t allowed = UINT32_MAX;
    std::uint32_t reached = UINT32_MAX;
    bool is_upgrading = false;
    for (const NodeId node : configuration().node_ids()) {
      const auto answer = context_.await((*client)->admin("status", {}, call_to(node)));
      const auto status = client::NodeStatus::parse(answer.value.view());
      if (!status.versions) return;
      const std::string& stage = status.topic_upgrade.stage;
      is_upgrading = is_upgrading || stage == "converting" ||
                     (stage == "listening" && !configuration().cluster_version);
      allowed = std::min(allowed, status.versions->allowed);
      reached = std::min(reached, status.versions->cluster);
    }
    if ((reached >= allowed && !is_upgrading) || !context_.sleep()) return;
  }
}

}  // namespace paxledger::local_cluster
