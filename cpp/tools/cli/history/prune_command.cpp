// prune: has every node give up the history before a moment, and waits for that.
//
//  1. find_horizon() turns the moment into the first block to keep.
//  2. log_prune() has the kept messages moved out of the earlier blocks, and logs the command.
//     Nodes with full disks are told directly, to make room for that.
//  3. Each node prunes by itself. await_nodes() follows them, and the report names the stragglers.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <thread>

#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "client/history/diff.hpp"
#include "core/kv/commands/prune.hpp"
#include "network/config/moments.hpp"
#include "operations/health/node_report.hpp"
#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/coordination/topic_subscribers.hpp"
#include "tools/cli/history/block_search.hpp"
#include "tools/cli/history/longest_chain.hpp"
#include "tools/cli/history/mirror_notes.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/history/prune_carry.hpp"
#include "tools/cli/history/pruning_watch.hpp"

namespace paxledger::cli {
namespace {

using Clock = std::chrono::steady_clock;

struct PruneArguments {
  std::optional<std::string> before;
  bool yes = false;
  bool dry_run = false;
  bool accepts_loss = false;
};

// A future moment is a mistake, and would prune everything.
Result<void> check_is_past(Connection& connection, const kv::Moment& moment) {
  const auto now = config::parse_moment("now");
  if (now && moment.time > now->time) {
    return Error{ErrorCode::configuration, "--before is in the future; `now` prunes everything"};
  }
  if (!moment.revision) return {};
  const auto known = client::await<Result<Revision>>(
      [&](const auto& done) { client::find_revision(*connection.client, moment, {}, done); });
  // Nodes with full disks answer no question about the past, but they tell their revision.
  if (!known && known.error().code == ErrorCode::repairing) {
    for (const NodeReport& node : node_status(connection)) {
      if (node.revision >= moment.revision->value()) return {};
    }
  }
  if (known || known.error().code == ErrorCode::pruned) return {};
  return known.error();
}

struct Horizon {
  Height first;  // the first block to keep; 0 if nothing is old enough
  bool is_now = false;
  std::string time{};              // as in kv::Prune
  std::optional<Timestamp> end{};  // the same time, for the user
};

Height first_above_holes(const NodeReport& node) {
  Height last;
  for (const NodeReport::Hole& hole : node.holes) last = std::max(last, Height(hole.last));
  return last.next();
}

// The nodes keep a time that no pruned block exceeds. Without it, they could not read the times
// between that block and the next one.
Result<Horizon> horizon_at(client::Client& client, const client::CallOptions& call,
                           const kv::Moment& moment, Height first) {
  std::optional<Timestamp> time = moment.time;
  const auto note_time = [&time](const ledger::Block& block,
                                 const client::Outcomes& /*outcomes*/) -> Result<void> {
    time = block.header.proposal.timestamp;
    return {};
  };
  const Height last(first.value() - 1);
  if (!time) RETURN_IF_ERROR(client::read_blocks(client, call, last, last, note_time));
  Horizon horizon{.first = first, .end = time};
  append_le(horizon.time, time->microseconds());
  return horizon;
}

Result<Horizon> find_horizon(Connection& connection, const kv::Moment& moment) {
  client::Client& client = *connection.client;
  ASSIGN_OR_RETURN(source, find_longest_chain(connection));
  if (moment.is_present()) return Horizon{source.last.next(), true};
  // The search cannot read a hole, so it first tries the blocks above all of them.
  const Height whole = first_above_holes(node_status(connection).at(*source.call.endpoint));
  if (whole > source.first) {
    ASSIGN_OR_RETURN(later, first_block_after(client, source.call, moment, whole, source.last));
    if (later > whole) return horizon_at(client, source.call, moment, later);
  }
  ASSIGN_OR_RETURN(low, first_block_after(client, source.call, moment, source.first, source.last));
  if (low == source.first) return Horizon{Height(0)};
  return horizon_at(client, source.call, moment, low);
}

// A node with a full disk cannot log the command, so it hears of it directly. Errors: the refusal
// of a node, if waiting would not help.
Result<void> free_full_disks(Connection& connection, const std::vector<NodeReport>& nodes,
                             Height first) {
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    if (!nodes[endpoint].has_full_disk()) continue;
    const std::string argument = std::to_string(first.value());
    const client::Outcome told =
        connection.client->admin("prune", argument, {connection.status_timeout, endpoint}).get();
    if (told.code == ErrorCode::bad_request || told.code == ErrorCode::unauthorized)
      return told.error();
  }
  return {};
}

// Errors: disk_full, if waiting cannot give a majority of the nodes room.
Result<void> check_can_make_room(const Connection& connection, const std::vector<NodeReport>& nodes,
                                 PruningWatch& watch) {
  std::vector<NodeReport> at_best = nodes;
  std::string reasons;
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    const std::string obstacle = watch.obstacle(endpoint, nodes[endpoint]);
    if (obstacle.empty()) {
      at_best[endpoint].disk_full = false;
    } else {
      reasons += fmt::format("{}: {}. ", connection.name(endpoint), obstacle);
    }
  }
  if (!health::full_disks_stop_writes(at_best)) return {};
  return Error{ErrorCode::disk_full, "pruning cannot make room. " + reasons +
                                         "Enlarge the disks or free other space, and prune again"};
}

// Leaves the time out unless the cluster has the version for it.
kv::Prune prune_command_for(const Horizon& horizon, const std::vector<NodeReport>& nodes) {
  kv::Prune command{horizon.is_now ? Height(UINT64_MAX) : horizon.first, horizon.time};
  const auto knows_it = [needed = command.need().version](const NodeReport& node) {
    return node.versions && node.versions->cluster >= needed.value();
  };
  if (std::ranges::none_of(nodes, knows_it)) command.time = {};
  return command;
}

struct LoggedPrune {
  kv::PruneMark mark;
  std::string remainder;  // which blocks stay because of kept messages, and why; empty if none do
};

// The user may have taken some time to confirm `now`.
Height first_to_keep(const Horizon& horizon, const std::vector<NodeReport>& nodes) {
  Height first = horizon.first;
  for (const NodeReport& node : nodes) {
    if (horizon.is_now && node.is_serving()) first = std::max(first, Height(node.height).next());
  }
  return first;
}

Result<LoggedPrune> log_prune(Connection& connection, const Horizon& horizon, PruningWatch& watch,
                              Clock::time_point until) {
  const Height first = first_to_keep(horizon, node_status(connection));
  std::string obstacle;
  for (;;) {
    const std::vector<NodeReport> nodes = node_status(connection);
    RETURN_IF_ERROR(free_full_disks(connection, nodes, horizon.first));
    if (health::full_disks_stop_writes(nodes) && Clock::now() < until) {
      RETURN_IF_ERROR(check_can_make_room(connection, nodes, watch));
    } else {
      ASSIGN_OR_RETURN(met, carry_kept_messages(connection, first, until));
      obstacle = std::move(met);
      const kv::Prune command = prune_command_for(horizon, nodes);
      const client::Outcome logged = connection.client->execute(command).get();
      if (logged.ok()) break;
      const bool was_full = std::ranges::any_of(nodes, &NodeReport::has_full_disk) ||
                            health::full_disks_stop_writes(node_status(connection));
      if (!was_full || Clock::now() >= until) return logged.error();
    }
    show_progress("waiting for room on the disks");
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
  const client::Outcome mark = connection.client->get(kv::kPruneKey).get();
  if (!mark.ok()) return mark.error();
  LoggedPrune logged{kv::PruneMark::parse(mark.value.view()), {}};
  if (logged.mark.first < first) {
    logged.remainder = fmt::format(
        "the blocks {} to {} stay, because the leader has not moved all kept messages out of "
        "them{}. See `paxledger status`, and prune again",
        logged.mark.first.value(), first.value() - 1, obstacle.empty() ? "" : ": " + obstacle);
  }
  return logged;
}

bool has_pruned(const NodeReport& node, const kv::PruneMark& mark) {
  return node.pruned >= mark.asked_at.value();
}

// Both lists have one item for each endpoint.
struct PruningState {
  std::vector<NodeReport> nodes;
  std::vector<std::string> obstacles;  // An item is empty unless waiting for that node is useless.
};

// Waits until each node has pruned, is silent or has met an obstacle, or until the time is up.
PruningState await_nodes(Connection& connection, const kv::PruneMark& mark, PruningWatch& watch,
                         Clock::time_point until) {
  for (;;) {
    std::vector<NodeReport> nodes = node_status(connection);
    std::vector<std::string> obstacles(nodes.size());
    std::size_t working = 0;
    for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
      const NodeReport& node = nodes[endpoint];
      if (!node.is_reachable || has_pruned(node, mark)) continue;
      obstacles[endpoint] = watch.obstacle(endpoint, node);
      if (obstacles[endpoint].empty()) ++working;
    }
    if (working == 0 || Clock::now() >= until) return {std::move(nodes), std::move(obstacles)};
    (void)free_full_disks(connection, nodes, mark.first);  // the report names such a node
    show_progress(fmt::format("waiting for {} of {} nodes", working, nodes.size()));
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
}

// The result is empty if the node is done.
std::string why_not_pruned(const NodeReport& node, const std::string& obstacle,
                           const kv::PruneMark& mark) {
  if (!node.is_reachable) return "does not answer; it prunes when it is back";
  if (!obstacle.empty()) return "not done: " + obstacle + ". It keeps trying";
  if (!has_pruned(node, mark)) return "not done; it goes on, and its log names any failure";
  if (!node.lost_writes) return {};
  return "keeps blocks that the majority lacks; see `paxledger lost show`, dismiss them, and "
         "prune again";
}

// Says which nodes are done, and where the old values may still be.
ExitCode report_pruning(const CommonOptions& options, const Connection& connection,
                        const PruningState& pruning, const LoggedPrune& logged,
                        bool is_mirror_behind) {
  const auto& [nodes, obstacles] = pruning;
  const kv::PruneMark& mark = logged.mark;
  std::map<std::string, std::string> states;
  if (!logged.remainder.empty()) states["kept messages"] = logged.remainder;
  if (is_mirror_behind) {
    states["the mirror"] =
        "behind etcd, so values that etcd has replaced may stay or still arrive; prune again once "
        "it follows";
  }
  for (const NodeReport& node : nodes) {
    for (const std::uint32_t voter : node.voters)
      states[fmt::format("node {}", voter)] = "not asked; it prunes by itself if it runs";
  }
  Json json{{"first_block", mark.first.value()},
            {"height", mark.asked_at.value()},
            {"pruned", Json::array()},
            {"not_pruned", Json::array()},
            {"archives", Json::array()}};
  std::string copies;
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    const NodeReport& node = nodes[endpoint];
    const auto id = node.node;
    const std::string name = id == 0 ? connection.name(endpoint) : fmt::format("node {}", id);
    states[name] = why_not_pruned(node, obstacles[endpoint], mark);
    if (const std::string& archive = node.archive; !archive.empty()) {
      json["archives"].push_back({{"name", name}, {"folder", archive}});
      const char* const verb = states[name].empty() ? "has moved" : "has yet to move";
      copies += fmt::format("{} {} its blocks to the archive {}\n", name, verb, escape(archive));
    }
  }
  std::string text = fmt::format("block {} prunes the blocks below {}\n", mark.asked_at.value(),
                                 mark.first.value());
  for (const auto& [name, state] : states) {
    if (state.empty()) {
      json["pruned"].push_back(name);
    } else {
      json["not_pruned"].push_back({{"name", name}, {"reason", state}});
    }
    text += fmt::format("{}: {}\n", escape(name), state.empty() ? "pruned" : state);
  }
  json["ok"] = json["not_pruned"].empty();
  const ExitCode printed = print(
      options, json,
      text + copies +
          "Out of its reach: backups, exports, saved proofs, the folders of removed nodes, and "
          "those that `upgrade` and `recover` have kept.");
  return printed == ExitCode::ok && !json["not_pruned"].empty() ? ExitCode::other : printed;
}

Result<ExitCode> prune(const CommonOptions& options, const PruneArguments& arguments) {
  constexpr auto kWaitMax = std::chrono::minutes(10);
  if (options.json() && !arguments.yes && !arguments.dry_run) {
    return Error{ErrorCode::configuration, "with JSON output, add --yes or --dry-run"};
  }
  // `now` means the newest block, and not the time of this machine, whose clock may be behind.
  ASSIGN_OR_RETURN(moment, arguments.before == "now"
                               ? kv::Moment()
                               : parse_moment_option("--before", arguments.before));
  ASSIGN_OR_RETURN(connection, connect(options));
  RETURN_IF_ERROR(check_is_past(connection, moment));
  ASSIGN_OR_RETURN(horizon, find_horizon(connection, moment));
  if (horizon.first == Height(0)) {
    return print(options, {{"ok", true}, {"first_block", nullptr}}, "nothing is as old as that");
  }
  const std::string summary = fmt::format(
      "{} goes for good: no earlier moment can be read or restored. Present values stay. "
      "So do the messages that topics keep, except for finished ones under the default retention.",
      horizon.is_now ? "All history"
                     : fmt::format("The history before block {}", horizon.first.value()));
  if (horizon.end && !options.json() && !arguments.yes) {
    say(fmt::format("nothing after {}{} is pruned",
                    moment.revision ? fmt::format("revision {} or ", moment.revision->value()) : "",
                    moment_text({{}, horizon.end}, {})));
  }
  const auto check_subscribers = [&client = *connection.client, &arguments, before = moment] {
    return arguments.accepts_loss ? Result<void>() : check_prune_spares_subscribers(client, before);
  };
  RETURN_IF_ERROR(check_subscribers());
  if (arguments.dry_run) {
    return print(options, {{"ok", true}, {"first_block", horizon.first.value()}}, summary);
  }
  if (!arguments.yes) {
    RETURN_IF_ERROR(confirm(summary));
    RETURN_IF_ERROR(check_subscribers());  // One may have fallen behind while the question waited.
  }

  const auto until =
      Clock::now() + (options.timeout == Duration::zero() ? kWaitMax : options.timeout);
  const bool is_mirror_behind = horizon.is_now && !await_current_mirror(*connection.client);
  PruningWatch watch;
  ASSIGN_OR_RETURN(logged, log_prune(connection, horizon, watch, until));
  return report_pruning(options, connection, await_nodes(connection, logged.mark, watch, until),
                        logged, is_mirror_behind);
}

}  // namespace

void add_prune_command(CommandLine& line) {
  const auto arguments = std::make_shared<PruneArguments>();
  Command& command =
      line.add("prune", "Delete the history before a moment, on all nodes", prune, arguments);
  // 30d could also mean the oldest 30 days, and a prune cannot be taken back.
  const auto says_ago = [](const std::string& text) {
    if (!config::is_bare_duration(text)) return std::string();
    return fmt::format(R"(a duration needs "ago" here: "{} ago")", text);
  };
  command
      .option("--before", arguments->before, R"(A revision, "30d ago", "2026-02-01 12:00Z" or now)")
      .shown_as("MOMENT")
      .check(says_ago)
      .required();
  command.option("-y,--yes", arguments->yes, "Do not ask");
  command.option("--accept-data-loss", arguments->accepts_loss,
                 "Also delete messages that named subscribers have not read");
  command.option("--dry-run", arguments->dry_run, "Only say what would be deleted")
      .excludes({"--yes"});
  command.example("See what keeping 30 days would delete",
                  "paxledger prune --before '30d ago' --dry-run");
  command.synonyms = {"compact"};
}

}  // namespace paxledger::cli
