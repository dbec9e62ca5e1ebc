// The faults of a LocalCluster.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <future>
#include <utility>
#include <vector>

#include "base/try.hpp"
#include "network/config/run_record.hpp"
#include "operations/local_cluster/companions/companions.hpp"
#include "operations/local_cluster/companions/running_companion.hpp"
#include "operations/local_cluster/deleted_nodes.hpp"
#include "operations/local_cluster/local_cluster.hpp"
#include "operations/local_cluster/nodes/fault_file.hpp"
#include "operations/local_cluster/supervision/supervision.hpp"

namespace paxledger::local_cluster {
namespace {

using Clock = std::chrono::steady_clock;

constexpr auto kListenTimeout = std::chrono::seconds(10);

// Without an answer it would be unknown whether the fault is there, so the wait for it is long.
client::CallOptions with_fault_timeout(client::CallOptions call) {
  call.deadline = std::chrono::seconds(5);
  return call;
}

Error refusal_of(const LinkFaultSetting& fault, const Error& error) {
  std::string text = names({fault.from}) + ": " + error.message;
  if (error.code == ErrorCode::bad_request && fault.drop_large > 0) {
    text += ". Loss by size needs version 0.6.0 or later on that node";
  }
  return {error.code, std::move(text)};
}

}  // namespace

Result<FaultRecord> LocalCluster::faults() const {
  return read_faults(context_);
}

Result<void> LocalCluster::halt(NodeId node) {
  RETURN_IF_ERROR(stop(node));
  return change_faults(context_, [node](FaultRecord& record) { record.killed.insert(node); });
}

Result<void> LocalCluster::kill(NodeId node) {
  RETURN_IF_ERROR(check_node(configuration(), node));
  RETURN_IF_ERROR(check_survives_end(configuration(), {node}));
  RETURN_IF_ERROR(processes_.signal(node, SIGKILL));
  // Recorded first, because the wait may be interrupted.
  RETURN_IF_ERROR(
      change_faults(context_, [node](FaultRecord& record) { record.killed.insert(node); }));
  return processes_.end({node}, true);
}

Result<void> LocalCluster::pause(NodeId node) {
  RETURN_IF_ERROR(check_node(configuration(), node));
  RETURN_IF_ERROR(processes_.signal(node, SIGSTOP));
  while (process(node).state == ProcessState::running) {
    RETURN_IF_ERROR(context_.sleep());
  }
  return {};
}

Result<void> LocalCluster::resume(NodeId node) {
  RETURN_IF_ERROR(check_node(configuration(), node));
  RETURN_IF_ERROR(processes_.signal(node, SIGCONT));
  while (process(node).state == ProcessState::paused) {
    RETURN_IF_ERROR(context_.sleep());
  }
  // The node missed the faults that were set while it was paused.
  ASSIGN_OR_RETURN(record, faults());
  std::vector<LinkFaultSetting> missed;
  std::copy_if(record.links.begin(), record.links.end(), std::back_inserter(missed),
               [node](const LinkFaultSetting& fault) { return fault.from == node; });
  return missed.empty() ? Result<void>() : inject(missed);
}

Result<void> LocalCluster::wipe(NodeId node) {
  RETURN_IF_ERROR(check_node(configuration(), node));
  RETURN_IF_ERROR(processes_.check_not_foreign({node}));
  RETURN_IF_ERROR(processes_.finish_stop(node));
  if (process(node).pid != 0) {
    return Error{ErrorCode::bad_request,
                 names({node}) + " is running; stop it before its data is removed"};
  }
  RETURN_IF_ERROR(processes_.check_identity(node));
  RETURN_IF_ERROR(cancel_restart(node_pid_file(configuration(), node)));
  std::vector<NodeId> with_data = configuration().nodes_here();
  std::erase_if(with_data, [this](NodeId each) { return !read_identity(configuration(), each); });
  // The caller deletes the last data on purpose, so the next start may begin empty.
  if (with_data == std::vector{node}) config::forget_run(configuration());
  std::error_code error;
  const auto directory = configuration().node_directory(node);
  std::filesystem::remove_all(directory, error);
  if (!error) return {};
  return Error{ErrorCode::io,
               fmt::format("cannot remove {}: {}", directory.string(), error.message())};
}

// A node that was started a moment ago does not listen yet.
client::Outcome LocalCluster::send_fault(client::Client& client, NodeId node,
                                         const std::string& argument) const {
  const auto until = Clock::now() + kListenTimeout;
  for (;;) {
    auto outcome =
        context_.await(client.admin("fault", argument, with_fault_timeout(probe_.call_to(node))));
    if (outcome.code != ErrorCode::io || process(node).state != ProcessState::running ||
        Clock::now() >= until || !context_.sleep()) {
      return outcome;
    }
  }
}

Result<void> LocalCluster::inject(const std::vector<LinkFaultSetting>& all) {
  for (const LinkFaultSetting& fault : all) {
    RETURN_IF_ERROR(check(fault));
    for (const NodeId node : {fault.from, fault.to}) {
      if (configuration().find(node) == nullptr) return check_node(configuration(), node);
    }
  }
  ASSIGN_OR_RETURN(client, probe_.connect());
  std::vector<const LinkFaultSetting*> done;
  std::vector<std::pair<const LinkFaultSetting*, std::future<client::Outcome>>> sent;
  for (const LinkFaultSetting& fault : all) {
    if (process(fault.from).state == ProcessState::paused && configuration().fault_injection) {
      done.push_back(&fault);  // resume() tells the node
      continue;
    }
    // Without a pid file a node may still run, e.g. as a service.
    sent.emplace_back(&fault, client->admin("fault", fault.admin_argument(),
                                            with_fault_timeout(probe_.call_to(fault.from))));
  }
  Result<void> first_error;
  for (auto& [fault, answer] : sent) {
    auto outcome = context_.await(std::move(answer));
    if (outcome.code == ErrorCode::io) {
      outcome = send_fault(*client, fault->from, fault->admin_argument());
    }
    const bool is_stopped = outcome.code == ErrorCode::io && configuration().fault_injection &&
                            check_node(configuration(), fault->from) &&
                            process(fault->from).state == ProcessState::stopped;
    if (!outcome.ok() && !is_stopped) {
      if (!first_error) continue;
      first_error = refusal_of(*fault, outcome.error());
    } else {
      done.push_back(fault);
    }
  }
  auto written = change_faults(context_, [&](FaultRecord& record) {
    for (const LinkFaultSetting* fault : done) {
      const bool is_paused = process(fault->from).state == ProcessState::paused;
      if (fault->is_clear() && !is_paused) {
        record.remove_link(*fault);
      } else {
        record.set_link(*fault);
      }
    }
  });
  if (!first_error) return first_error;
  return written;
}

Result<void> LocalCluster::heal(Duration timeout) {
  ASSIGN_OR_RETURN(record, faults());
  for (const ProcessStatus& each : processes()) {
    if (each.pid == 0) continue;
    RETURN_IF_ERROR(processes_.check_identity(each.node));
  }
  ASSIGN_OR_RETURN(client, probe_.connect());
  std::vector<std::string> problems;
  std::set<NodeId> healed;
  bool has_services = false;
  for (const NodeId node : configuration().node_ids()) {
    RETURN_IF_ERROR(processes_.finish_stop(node));
    if (process(node).state == ProcessState::paused) {
      RETURN_IF_ERROR(processes_.signal(node, SIGCONT));
      context_.tell("resumed " + names({node}));
    }
    // Any node may have faults that are not in the record, also one without a pid file: it may run
    // as a service.
    if (configuration().fault_injection &&
        (!record.killed.contains(node) || process(node).pid != 0)) {
      const auto answer = send_fault(*client, node, R"({"heal": true})");
      RETURN_IF_ERROR(context_.sleep());
      const bool is_stopped = process(node).pid == 0;
      has_services |= is_stopped && answer.ok();
      if (!answer.ok() && !(is_stopped && answer.code == ErrorCode::io)) {
        problems.push_back(names({node}) + ": " + answer.error().message);
        continue;
      }
    }
    healed.insert(node);
  }
  RETURN_IF_ERROR(change_faults(context_, [&](FaultRecord& changed) {
    std::erase_if(changed.links,
                  [&](const LinkFaultSetting& fault) { return healed.contains(fault.from); });
  }));
  for (const NodeId node : record.killed) {
    if (auto started = start(node); !started) {
      if (started.error().code == ErrorCode::shutting_down) return started;
      problems.push_back(started.error().message);
    }
  }
  Result<void> ready;
  if (is_running() || !has_services) {
    ready = probe_.wait_for(configuration().nodes_here(), Need::ready, timeout, Duration::max());
  }
  for (const CompanionKind& kind : holding_kinds()) {
    auto started = heal_companion(kind, timeout);
    if (started) continue;
    if (is_interrupt(started.error())) return started;
    problems.push_back(started.error().message);
  }
  if (problems.empty()) return ready;
  if (!ready) problems.push_back(ready.error().message);
  return Error{ErrorCode::io, fmt::format("{}", fmt::join(problems, "\n"))};
}

Result<void> LocalCluster::heal_companion(const CompanionKind& kind, Duration timeout) {
  const RunningCompanion companion(host_of(context_), kind);
  if (companion.state() == ProcessState::paused) {
    context_.tell("resumed " + kind.label);
    return companion.signal(SIGCONT);
  }
  if (!companion.is_missing() || !companion.check_is_wanted()) return {};
  return start_companion(kind, timeout);
}

}  // namespace paxledger::local_cluster
