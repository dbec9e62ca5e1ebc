#include "tools/cli/cluster/small_answers.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace paxledger::cli {
namespace {

// Every `status` waits this much longer for a machine that is off.
constexpr Duration kSmallAnswerTimeout = std::chrono::milliseconds(500);

}  // namespace

void find_small_answers(const Connection& connection, std::vector<health::NodeReport>& nodes) {
  std::vector<std::size_t> silent;
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    const health::NodeReport& node = nodes[endpoint];
    if (!node.is_reachable && node.process != "paused") silent.push_back(endpoint);
  }
  if (silent.empty()) return;
  // The lost status still blocks the first connection.
  auto client = client::Client::connect(connection.client->options());
  if (!client) return;
  admin::Connection fresh{.client = std::move(*client),
                          .status_timeout = connection.status_timeout};

  const auto small =
      fresh.ask("leader", silent, std::min(connection.status_timeout, kSmallAnswerTimeout));
  std::vector<std::size_t> alive;
  for (std::size_t i = 0; i < silent.size(); ++i) {
    if (small[i].ok()) alive.push_back(silent[i]);
  }
  const auto large = fresh.ask("status", alive);
  for (std::size_t i = 0; i < alive.size(); ++i) {
    if (large[i].code != ErrorCode::timeout) continue;
    nodes[alive[i]].answers_only_small = true;
    nodes[alive[i]].error = "answers only small requests";
  }
}

}  // namespace paxledger::cli
