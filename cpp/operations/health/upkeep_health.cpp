// Nodes write all times in one format of fixed width, in UTC. So times compare as texts, and an
// empty text, which stands for "never", is the earliest.
#include "operations/health/upkeep_health.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/bytes.hpp"
#include "network/config/moments.hpp"

namespace paxledger::health {
namespace {

using Hole = NodeReport::Hole;

constexpr std::size_t kDateCharacters = 10;          // of 2026-01-31
constexpr std::size_t kTimeCharacters = 19;          // of 2026-01-31T12:00:00
constexpr std::size_t kWholeSecondsCharacters = 19;  // of 2026-01-31T12:00:00

std::string counted(std::uint64_t count, std::string_view one, std::string_view many) {
  return fmt::format("{} {}", count, count == 1 ? one : many);
}

// --- holes ---------------------------------------------------------------------------------------

std::vector<Hole> holes_in(const NodeReport& report, std::string_view state) {
  auto holes = report.holes;
  std::erase_if(holes, [state](const Hole& hole) { return hole.state != state; });
  return holes;
}

std::string heights_text(const Hole& hole) {
  const std::uint64_t first = hole.first;
  const std::uint64_t last = hole.last;
  std::string blocks =
      first == last ? fmt::format("block {}", first) : fmt::format("blocks {} to {}", first, last);
  const std::string& part = hole.part;
  if (part == "blocks") return blocks;
  if (part == "base") return "the values at " + blocks;
  return fmt::format("the {} of {}", part, blocks);
}

std::string hole_text(const Hole& hole) {
  const std::string after = hole.after.substr(0, kWholeSecondsCharacters);
  const std::string before = hole.before.substr(0, kWholeSecondsCharacters);
  if (after.empty() && before.empty()) return heights_text(hole);
  if (after.empty()) return fmt::format("{} (until {}Z)", heights_text(hole), before);
  if (before.empty()) return fmt::format("{} (from {}Z)", heights_text(hole), after);
  return fmt::format("{} ({}Z to {}Z)", heights_text(hole), after, before);
}

// Names only the first hole, so that the verdict stays one line.
std::string holes_text(const std::vector<Hole>& holes) {
  if (holes.size() == 1) return hole_text(holes.front());
  return fmt::format("{} and {}", hole_text(holes.front()),
                     counted(holes.size() - 1, "more range", "more ranges"));
}

// A lost range has heights, but `prune` takes a moment: that of the block after the newest range.
std::string prune_advice(const std::vector<Hole>& holes) {
  std::string moment;
  for (const Hole& hole : holes) {
    if (hole.part != "base") moment = std::max(moment, hole.before);
  }
  if (moment.empty()) return {};
  return fmt::format(", put it back or give it up with `paxledger prune --before {}`", moment);
}

Health::Problem hole_problem(std::uint32_t node, const NodeReport& report,
                             const std::string& state) {
  const std::vector<Hole> holes = holes_in(report, state);
  const std::string what = holes_text(holes);
  if (state == "lost") return {"history_lost", node, "no node has " + what + prune_advice(holes)};
  if (state == "unconfirmed") return {"history_unconfirmed", node, "no majority confirms " + what};
  if (state != "filling") {
    return {"history_waiting", node, "waiting for a peer or for room to restore " + what};
  }
  if (const auto percent = report.copied_percent) {
    return {"history_filling", node, fmt::format("{} % of the history copied", *percent)};
  }
  return {"history_filling", node, "restoring " + what};
}

// --- kept messages -------------------------------------------------------------------------------

std::string loss_text(const NodeReport::KeptMessages::Loss& loss) {
  return fmt::format("{} of the topic {}, from {} to {}",
                     counted(loss.count, "message", "messages"), printable(loss.topic), loss.first,
                     loss.last);
}

std::vector<Health::Problem> message_problems(std::uint32_t node,
                                              const NodeReport::KeptMessages& messages) {
  std::vector<Health::Problem> problems;
  if (messages.lost > 0) {
    std::vector<std::string> topics;
    topics.reserve(messages.losses.size());
    for (const auto& loss : messages.losses) topics.push_back(printable(loss.topic));
    std::string text = "no node has " + counted(messages.lost, "kept message", "kept messages");
    if (!topics.empty()) text += fmt::format(" of {}", fmt::join(topics, ", "));
    problems.push_back(
        {"messages_lost", node,
         text +
             ", put a block file back or use `paxledger topic NAME --purge --first N --last N`"});
  }
  if (messages.state == "copying")
    problems.push_back({"messages_missing", node, "copying kept messages"});
  if (messages.state == "waiting")
    problems.push_back(
        {"messages_missing", node, "waiting for a peer that may have kept messages"});
  return problems;
}

// --- the lines -----------------------------------------------------------------------------------

std::optional<std::uint32_t> lowest_copies(const NodeReports& reports) {
  std::optional<std::uint32_t> lowest;
  for (const auto& [node, report] : reports) {
    const auto copies = report.history_copies;
    if (copies) lowest = std::min(*copies, lowest.value_or(*copies));
  }
  return lowest;
}

// A mirror that prunes early may have only minutes of history, which a date would hide.
std::string history_start_text(const NodeReports& reports, const std::string& since, WallTime now) {
  const auto is_mirror = [](const auto& each) { return each.second.mirror.has_value(); };
  if (std::ranges::none_of(reports, is_mirror)) return since.substr(0, kDateCharacters);
  std::string text = since.substr(0, kTimeCharacters) + "Z";
  if (std::ranges::all_of(reports, [](const auto& each) { return each.second.pruned > 0; })) {
    text += fmt::format(" ({}; older changes are pruned)", age_text(since, now));
  }
  return text;
}

std::string history_line(const NodeReports& reports, const Health::Upkeep& upkeep, WallTime now) {
  std::string line;
  if (upkeep.history_since) {
    line = fmt::format("since {}, ", history_start_text(reports, *upkeep.history_since, now));
  }
  if (!upkeep.history_copies) {
    line += "number of copies unknown";
  } else if (*upkeep.history_copies == 0) {
    line += "0 copies of some parts";
  } else {
    line += counted(*upkeep.history_copies, "copy", "copies");
  }
  std::vector<std::string> incomplete;
  for (const auto& [node, report] : reports) {
    const auto holes = holes_in(report, "filling").size() + holes_in(report, "waiting").size();
    if (holes == 0) continue;
    if (const auto percent = report.copied_percent) {
      incomplete.push_back(fmt::format("node {} has copied {} %", node, *percent));
    } else {
      incomplete.push_back(fmt::format("node {} has {}", node, counted(holes, "hole", "holes")));
    }
  }
  if (incomplete.empty()) return line;
  return fmt::format("{}: {}. Wait before you replace another node.", line,
                     fmt::join(incomplete, ", "));
}

// The scrub is as old as that of the node which completed it longest ago.
std::string refused_users_line(const NodeReports& reports) {
  std::set<std::string> users;
  for (const auto& [node, report] : reports) {
    users.insert(report.refused_users.begin(), report.refused_users.end());
  }
  if (users.empty()) return {};
  return fmt::format("the local user{} {}; `local_users` in cluster.yaml admits more users",
                     users.size() == 1 ? "" : "s", fmt::join(users, ", "));
}

std::string scrub_line(const NodeReports& reports, WallTime now) {
  std::set<std::string> completed;
  std::vector<std::string> without;
  std::vector<std::string> details;
  for (const auto& [node, report] : reports) {
    const NodeReport::Scrub& scrub = report.scrub;
    if (scrub.interval_s) {
      completed.insert(scrub.completed);
    } else {
      without.push_back(fmt::format("node {}", node));
    }
    if (const auto percent = scrub.percent) {
      details.push_back(fmt::format("node {} is at {} %", node, *percent));
    }
    if (const auto files = report.counters.files_repaired; files > 0) {
      details.push_back(fmt::format("node {} repaired {}", node, counted(files, "file", "files")));
    }
  }
  std::string line = "off";
  if (!completed.empty()) {
    const std::string& oldest = *completed.begin();
    line = oldest.empty() ? "not complete yet" : "complete " + age_text(oldest, now);
    if (!without.empty()) line += fmt::format("; off on {}", fmt::join(without, ", "));
  }
  for (const std::string& detail : details) line += "; " + detail;
  return line;
}

}  // namespace

// A time that is ahead of this machine's clock is given as it is.
std::string age_text(const std::string& time, WallTime now) {
  using namespace std::chrono_literals;
  const auto parsed = config::parse_time(time, now);
  if (!parsed) return "at " + time;
  const auto age = std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()) -
                   std::chrono::microseconds(parsed->microseconds());
  if (age < -1min) return "at " + time;
  if (age < 1min) return "just now";
  if (age < 1h) return fmt::format("{} min ago", age / 1min);
  if (age < 48h) return fmt::format("{} h ago", age / 1h);
  return fmt::format("{} days ago", age / 24h);
}

std::vector<Health::Problem> upkeep_problems(std::uint32_t node, const NodeReport& report) {
  std::vector<Health::Problem> problems = message_problems(node, report.kept_messages);
  std::set<std::string> states;
  for (const Hole& hole : report.holes) states.insert(hole.state);
  problems.reserve(problems.size() + states.size());
  for (const std::string& state : states) problems.push_back(hole_problem(node, report, state));
  for (const std::uint32_t peer : report.wrong_peers) {
    problems.push_back({"wrong_peer", peer, fmt::format("sent wrong history to node {}", node)});
  }
  const auto add_failure = [&](const char* kind, std::string_view what, const std::string& error) {
    if (!error.empty()) problems.push_back({kind, node, fmt::format("{} ({})", what, error)});
  };
  add_failure("snapshot_failed", "cannot write a snapshot", report.snapshot_error);
  add_failure("pruning_failed", "cannot prune", report.pruning_error);
  add_failure("carry_failed", "cannot free old blocks", report.kept_messages.carry_obstacle);
  add_failure("repair_failed", "cannot repair", report.repair_error);
  add_failure("scrub_failed", "cannot scrub", report.scrub.error);
  return problems;
}

Health::Upkeep summarize_upkeep(const NodeReports& reports, WallTime now) {
  Health::Upkeep upkeep;
  if (reports.empty()) return upkeep;
  upkeep.history_copies = lowest_copies(reports);
  std::set<std::pair<std::uint64_t, std::string>> lost;  // in the order of their heights
  for (const auto& [node, report] : reports) {
    const auto& since = report.history_since;
    if (since) upkeep.history_since = std::min(*since, upkeep.history_since.value_or(*since));
    upkeep.last_backup = std::max(upkeep.last_backup, report.last_backup);
    for (const Hole& hole : holes_in(report, "lost")) {
      lost.emplace(hole.first, hole_text(hole));
    }
    for (const auto& loss : report.kept_messages.losses) lost.emplace(UINT64_MAX, loss_text(loss));
  }
  upkeep.lines.push_back({"history", history_line(reports, upkeep, now)});
  for (const auto& [first, text] : lost) upkeep.lines.push_back({"lost", text});
  upkeep.lines.push_back({"scrub", scrub_line(reports, now)});
  upkeep.lines.push_back(
      {"backup", upkeep.last_backup ? age_text(*upkeep.last_backup, now) : "never"});
  if (const std::string line = refused_users_line(reports); !line.empty()) {
    upkeep.lines.push_back({"refused", line});
  }
  return upkeep;
}

std::optional<std::string> missing_messages_warning(const std::vector<NodeReport>& reports,
                                                    const std::vector<std::uint32_t>& except) {
  for (const NodeReport& report : reports) {
    // A node that restores its state does not know yet that there are messages.
    const auto expects_it = [&report](const NodeReport& other) {
      return other.kept_messages.pin && other.has_voter(report.node);
    };
    const std::string& state = report.kept_messages.state;
    if (std::ranges::count(except, report.node) > 0) continue;
    if (state == "copying" || (state == "unknown" && std::ranges::any_of(reports, expects_it)))
      return fmt::format("node {} has not copied all kept messages yet", report.node);
  }
  return std::nullopt;
}

std::optional<std::string> last_copy_warning(const NodeReports& reports, std::uint32_t node) {
  const auto own = reports.find(node);
  if (own != reports.end() && own->second.has_last_copy.has_value()) {
    if (own->second.has_last_copy == false) return std::nullopt;
    return fmt::format("node {} has the last known copy of a part of the history", node);
  }
  // The node is silent or too old to tell, so it may hold whatever another node lacks.
  for (const auto& [other, report] : reports) {
    auto holes = report.holes;
    std::erase_if(holes, [](const Hole& hole) { return hole.state == "lost"; });
    if (holes.empty()) continue;
    return fmt::format("node {} may have the last copy of what node {} needs: {}", node, other,
                       holes_text(holes));
  }
  return std::nullopt;
}

}  // namespace paxledger::health
