#include "operations/admin/connection.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <map>
#include <numeric>

#include "base/try.hpp"
#include "operations/local_cluster/companions/etcd_front.hpp"
#include "operations/local_cluster/deleted_nodes.hpp"
#include "operations/local_cluster/edits/roster.hpp"
#include "operations/local_cluster/local_cluster.hpp"
#include "operations/local_cluster/start_plan.hpp"

namespace paxledger::admin {
namespace {

// Returns an empty text if the state is unknown.
std::string process_text(const local_cluster::LocalCluster& cluster, NodeId node,
                         const client::Outcome& answer) {
  using local_cluster::ProcessState;
  const ProcessState state = cluster.state_of(node);
  if (state != ProcessState::stopped) return std::string(to_string(state));
  // Something runs there and refuses this user, who may not see its process either.
  if (answer.code == ErrorCode::unauthorized) return {};
  const bool runs = local_cluster::runs_without_files(cluster.configuration(), node);
  return std::string(to_string(runs ? ProcessState::running : ProcessState::stopped));
}

}  // namespace

std::string Connection::name(std::size_t endpoint) const {
  return configuration ? fmt::format("node {}", configuration->nodes[endpoint].id.value())
                       : client->options().endpoints[endpoint];
}

Result<std::vector<std::size_t>> Connection::select(const std::optional<std::uint32_t>& node) {
  std::vector<std::size_t> all(client->options().endpoints.size());
  std::iota(all.begin(), all.end(), std::size_t{0});
  if (!node) return all;
  if (configuration) {
    // A node of another machine can be asked too, so only an unknown one is refused.
    if (configuration->find(NodeId(*node)) == nullptr) {
      return local_cluster::check_node(*configuration, NodeId(*node)).error();
    }
    return std::vector{*std::find_if(all.begin(), all.end(), [&](std::size_t endpoint) {
      return configuration->nodes[endpoint].id == NodeId(*node);
    })};
  }
  const auto answers = ask("status", all);
  std::string reasons;
  for (const std::size_t endpoint : all) {
    const client::Outcome& answer = answers[endpoint];
    if (status_in(answer).node == *node) {
      return std::vector{endpoint};
    }
    if (!answer.ok()) {
      reasons += fmt::format("; {}: {}", name(endpoint), no_answer_reason(answer.error()));
    }
  }
  return Error{ErrorCode::io, fmt::format("no endpoint answers as node {}{}", *node, reasons)};
}

Result<client::CallOptions> Connection::call_to(const std::optional<std::uint32_t>& node) {
  client::CallOptions call;
  if (!node) return call;
  ASSIGN_OR_RETURN(selected, select(node));
  call.endpoint = selected.front();
  return call;
}

std::vector<client::Outcome> Connection::ask(std::string_view action,
                                             const std::vector<std::size_t>& endpoints,
                                             std::optional<Duration> timeout) {
  std::vector<std::future<client::Outcome>> answers;
  answers.reserve(endpoints.size());
  for (const std::size_t endpoint : endpoints) {
    answers.push_back(client->admin(
        action, {}, {.deadline = timeout.value_or(status_timeout), .endpoint = endpoint}));
  }
  std::vector<client::Outcome> outcomes;
  outcomes.reserve(answers.size());
  for (auto& answer : answers) outcomes.push_back(answer.get());
  return outcomes;
}

std::string no_answer_reason(const Error& error) {
  if (error.reason == Reason::cannot_connect) return "cannot connect";
  const bool silent = error.code == ErrorCode::timeout || error.code == ErrorCode::io;
  return silent ? "does not answer" : error.message;
}

std::vector<health::NodeReport> node_status(Connection& connection) {
  const auto endpoints = *connection.select(std::nullopt);
  const auto answers = connection.ask("status", endpoints);
  std::optional<local_cluster::LocalCluster> local;
  if (connection.configuration) {
    local.emplace(*connection.configuration);
  }
  const auto is_here = [&](NodeId id) {
    const auto here = connection.configuration->nodes_here();
    return std::find(here.begin(), here.end(), id) != here.end();
  };
  std::map<NodeId, local_cluster::ProcessState> fronts;
  if (local) fronts = local_cluster::front_states(*connection.configuration);
  const auto roster = local ? local_cluster::read_roster(*connection.configuration) : std::nullopt;
  std::vector<health::NodeReport> nodes;
  for (const std::size_t endpoint : endpoints) {
    const client::Outcome& answer = answers[endpoint];
    health::NodeReport& node = nodes.emplace_back();
    if (answer.ok()) {
      node = {status_in(answer), /*is_reachable=*/true, std::string(answer.value.view())};
    } else {
      node.error = no_answer_reason(answer.error());
    }
    if (!local) continue;
    const NodeId id = connection.configuration->nodes[endpoint].id;
    if (node.node == 0) node.node = id.value();
    if (is_here(id)) node.process = process_text(*local, id, answer);
    node.is_joining = roster && roster->owed.contains(id);
    if (fronts.contains(id)) node.etcd_front = local_cluster::to_string(fronts.at(id));
  }
  return nodes;
}

}  // namespace paxledger::admin
