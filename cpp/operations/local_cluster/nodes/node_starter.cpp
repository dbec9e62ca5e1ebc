#include "operations/local_cluster/nodes/node_starter.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "network/config/copied_folder.hpp"
#include "operations/local_cluster/edits/survey.hpp"
#include "operations/local_cluster/nodes/fault_file.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr auto kAnswerTimeout = std::chrono::seconds(30);
constexpr auto kAllReadyTimeout = std::chrono::seconds(10);  // of `up`, once a node is ready

}  // namespace

Result<StartPlan> NodeStarter::plan(const std::set<NodeId>& wanted) const {
  const bool is_new = context_.options().may_start_empty;
  std::set<NodeId> running;
  for (const NodeId node : configuration().nodes_here()) {
    if (processes_.state_of(node) != ProcessState::stopped) running.insert(node);
  }
  std::vector<NodeData> nodes = inspect_data(configuration(), running);
  for (NodeData& each : nodes) each.is_joining = std::ranges::count(joining_, each.node) > 0;
  // Nodes with keys may be on several machines, even if this file names only one.
  bool serves = false;
  if (configuration().has_keys()) {
    const auto here = configuration().nodes_here();
    const bool is_empty = std::none_of(nodes.begin(), nodes.end(), [](const NodeData& each) {
      return each.runs || each.has_data || each.uninitialized;
    });
    serves = is_empty && probe_.has_majority();
    const std::string not_new = is_empty && !serves ? probe_.why_not_new() : "";
    if (!not_new.empty())
      serves = probe_.has_majority();  // the others may have just founded the cluster
    if (is_empty && !serves) {
      const bool has_run = configuration().nodes_version > 0;
      if (!is_new || has_run || !not_new.empty()) {
        const std::string advice =
            has_run ? "If its data is lost, use `paxledger member replace` on another "
                      "machine, and join again from an empty folder"
                    : "If no node of this cluster has ever run, use `paxledger up --new` "
                      "on each machine";
        return Error{
            ErrorCode::configuration,
            fmt::format("there is no data of {} in {}, and no majority of the cluster answers. {}",
                        names(here), configuration().data_dir.string(),
                        not_new.empty() ? advice : not_new)};
      }
    } else {
      for (NodeData& each : nodes) {  // those elsewhere have the history
        each.runs |= std::find(here.begin(), here.end(), each.node) == here.end();
      }
    }
  }
  auto plan = plan_start(nodes, wanted, serves);
  if (!plan.lost.empty() && probe_.has_majority()) return plan_start(nodes, wanted, true);
  if (!plan.is_new) return plan;
  if (!is_new) RETURN_IF_ERROR(check_never_ran(configuration()));
  RETURN_IF_ERROR(mark_uninitialized(configuration()));
  return plan;
}

Result<void> NodeStarter::record_running() const {
  if (const auto record = read_faults(context_); record && record->empty())
    return {};  // the disk may be full
  return change_faults(context_, [this](FaultRecord& record) {
    // Nodes that were started without `fault_injection` have forgotten the faults of their links.
    if (!configuration().fault_injection && find_outdated(configuration()).empty())
      record.links.clear();
    for (const ProcessStatus& each : processes_.all()) {
      if (each.state == ProcessState::running) record.set_running(each.node);
    }
  });
}

Result<void> NodeStarter::start_all(const std::vector<NodeId>& nodes, Need need, Duration timeout) {
  std::vector<std::string> problems;
  std::set<NodeId> startable;
  for (const NodeId node : nodes) {
    // The others can serve without a node that does not end.
    if (auto finished = processes_.finish_stop(node); !finished) {
      if (finished.error().code == ErrorCode::shutting_down) return finished;
      problems.push_back(finished.error().message);
      continue;
    }
    startable.insert(node);
    if (processes_.is_foreign(node))
      context_.tell(names({node}) + " is already running, as a service or by hand");
    const ProcessStatus now = processes_.status(node);
    if (now.pid == 0) continue;
    context_.tell(
        fmt::format("{} is already {} (process {})", names({node}), to_string(now.state), now.pid));
  }
  processes_.forget_ended();
  RETURN_IF_ERROR(config::check_not_served_from_elsewhere(configuration()));
  ASSIGN_OR_RETURN(planned, plan(startable));
  if (!planned.lost.empty()) problems.push_back(planned.problem(configuration()));
  ASSIGN_OR_RETURN(record, read_faults(context_));
  for (const StartPlan::Step& step : planned.steps) {
    invariant(startable.contains(step.node), "a plan starts only the nodes that are wanted");
    if (auto launched = processes_.launch(step, record); !launched) {
      problems.push_back(launched.error().message);
    }
  }
  const auto served =
      probe_.wait_for(nodes, need, timeout, std::min<Duration>(timeout, kAllReadyTimeout));
  record_run_if_any_data(configuration());
  for (std::string& ended : processes_.take_ended()) problems.push_back(std::move(ended));
  for (std::string& text : processes_.unrecorded()) problems.push_back(std::move(text));
  if (served && problems.empty()) {
    if (need == Need::ready) probe_.wait_for_version();
    return record_running();
  }
  const ErrorCode code = problems.empty() ? served.error().code : ErrorCode::io;
  if (problems.empty() || nodes.size() > 1) {
    problems.push_back(served ? "the other nodes are ready" : served.error().message);
  }
  return Error{code, fmt::format("{}", fmt::join(problems, "\n"))};
}

Result<void> NodeStarter::start(NodeId node) {
  return start_all({node}, Need::answer, kAnswerTimeout);
}

}  // namespace paxledger::local_cluster
