#include "operations/health/advice.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "operations/health/problem_kinds.hpp"

namespace paxledger::health {
namespace {

// Nodes with the same problem share a text.
std::vector<std::string> problem_texts(const Health& health) {
  std::vector<std::pair<std::string, std::vector<std::uint32_t>>> groups;
  for (const Health::Problem& problem : health.attention) {
    invariant(std::ranges::count(kProblemKinds, problem.kind) == 1, "each kind is listed");
    auto group = std::ranges::find(groups, problem.text, [](auto& each) { return each.first; });
    if (group == groups.end()) group = groups.insert(group, {problem.text, {}});
    group->second.push_back(problem.node);
  }
  std::vector<std::string> parts;
  parts.reserve(groups.size());
  for (const auto& [text, nodes] : groups) {
    parts.push_back(nodes.front() == 0 ? text : node_list(nodes) + ": " + text);
  }
  return parts;
}

}  // namespace

std::string node_list(const std::vector<std::uint32_t>& nodes) {
  return fmt::format("node{} {}", nodes.size() == 1 ? "" : "s", fmt::join(nodes, ", "));
}

void advise(Health& health, bool has_answers) {
  std::ranges::stable_sort(health.attention, {}, [](const Health::Problem& problem) {
    return std::ranges::find(kProblemKinds, problem.kind);
  });
  const std::vector<std::string> parts = problem_texts(health);
  if (!parts.empty()) {
    health.advice = fmt::format("Needs attention: {}.", fmt::join(parts, "; "));
  } else if (!has_answers) {
    health.advice = "Check the addresses.";
  } else {
    health.advice = health.unlisted.empty() ? "Nothing needs attention."
                                            : "Nothing needs attention on the nodes that answered.";
  }
}

std::string summary_lines(const Health& health) {
  const std::vector<std::string> parts = problem_texts(health);
  const bool concerns_bus = std::ranges::count(health.attention, 0U, &Health::Problem::node) > 0;
  if (!concerns_bus || parts.size() == 1) return health.summary();
  return fmt::format("{} Needs attention:\n  - {}", health.verdict, fmt::join(parts, "\n  - "));
}

}  // namespace paxledger::health
