#include "tools/cli/history/prune_carry.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "base/try.hpp"
#include "operations/health/node_report.hpp"
#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

// Tells all nodes of the wish, which they forget after some seconds. Returns whether a node that
// has applied the blocks below `first` finds no kept message in them.
Result<bool> ask_to_carry(Connection& connection, const std::vector<NodeReport>& nodes,
                          Height first) {
  const std::string argument = std::to_string(first.value());
  bool is_done = false;
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    if (!nodes[endpoint].is_reachable) continue;
    const client::Outcome answer =
        connection.client->admin("carry", argument, {connection.status_timeout, endpoint}).get();
    if (answer.code == ErrorCode::unauthorized) return answer.error();
    // A program that does not know the request has no messages in its blocks.
    const bool is_older =
        answer.code == ErrorCode::bad_request && !nodes[endpoint].directory_deleted;
    const bool has_none = answer.ok() && get_or(parse(answer.value.view()), "done", false);
    is_done = is_done || is_older || has_none;
  }
  return is_done;
}

}  // namespace

Result<std::string> carry_kept_messages(Connection& connection, Height first,
                                        std::chrono::steady_clock::time_point until) {
  using SteadyClock = std::chrono::steady_clock;
  // The leader tries each second. An obstacle that outlasts several tries needs an operator.
  constexpr auto kPatience = std::chrono::seconds(5);
  std::uint64_t cleanups = 0;
  for (auto hoped_at = SteadyClock::now();;) {
    const std::vector<NodeReport> nodes = node_status(connection);
    ASSIGN_OR_RETURN(is_done, ask_to_carry(connection, nodes, first));
    if (is_done) return std::string();

    std::string obstacle;
    std::uint64_t sum = 0;
    for (const NodeReport& node : nodes) {
      sum += node.kept_messages.cleanups;
      if (node.role == "leader") obstacle = escape(node.kept_messages.carry_obstacle);
    }
    if (std::ranges::none_of(nodes, &NodeReport::has_leader)) obstacle = "no node leads";
    if (health::full_disks_stop_writes(nodes)) obstacle = "the disks are full";
    const auto now = SteadyClock::now();
    if (std::exchange(cleanups, sum) != sum || obstacle.empty()) hoped_at = now;
    if (now - hoped_at >= kPatience) return obstacle;
    if (now >= until) return std::string("the time was up");
    show_progress(
        fmt::format("moving the kept messages out of the blocks below {}", first.value()));
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
}

}  // namespace paxledger::cli
