// The ZeroMQ front by itself, for faults and experiments. A front that was ended here keeps its pid
// file, by which heal() knows that it is missing.
#include <fmt/format.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "base/try.hpp"
#include "tools/local_cluster/bus/bus_words.hpp"
#include "tools/local_cluster/companions/supervisor.hpp"
#include "tools/local_cluster/companions/zeromq_front.hpp"
#include "tools/local_cluster/edits/survey.hpp"
#include "tools/local_cluster/local_cluster.hpp"

namespace paxledger::local_cluster {
namespace {

Result<void> check_has_zeromq(const config::Configuration& configuration) {
  if (!config::zeromq_entries_here(configuration).empty()) return {};
  return Error{ErrorCode::configuration,
               fmt::format("there is no ZeroMQ front: {} has no entry in `zeromq` for this machine",
                           configuration.file.string())};
}

}  // namespace

ProcessState LocalCluster::zeromq_state() const {
  const auto process = read_pid_file(zeromq_pid_file(configuration_));
  return process ? process->state() : ProcessState::stopped;
}

pid_t LocalCluster::zeromq_pid() const {
  const auto process = read_pid_file(zeromq_pid_file(configuration_));
  return process && process->state() != ProcessState::stopped ? process->pid : 0;
}

void LocalCluster::warn_of_unstored_messages() const {
  if (zeromq_state() != ProcessState::running) return;
  const FrontReport front = ask_front(configuration_.zeromq_socket());
  std::uint64_t bytes = 0;
  for (const FrontReport::Entry& entry : front.entries) {
    if (entry.buffered_s > 1 || !front.cluster_problem.empty()) bytes += entry.buffered_bytes;
  }
  if (bytes == 0) return;
  tell(
      fmt::format("warning: the ZeroMQ front holds {} of messages that the cluster has not taken. "
                  "They are lost unless it takes them now; the front's log will tell",
                  volume_text(bytes)));
}

Result<void> LocalCluster::signal_zeromq(int number) {
  const auto pid_file = zeromq_pid_file(configuration_);
  auto process = read_pid_file(pid_file);
  if (!process || process->state() == ProcessState::stopped) {
    RETURN_IF_ERROR(check_has_zeromq(configuration_));
    if (ask_front(configuration_.zeromq_socket()).state != FrontReport::State::stopped) {
      return Error{
          ErrorCode::bad_request,
          "a service or a command of yours runs the ZeroMQ front, not `paxledger up`. Stop "
          "or restart it in that way"};
    }
    if (number == SIGTERM) return {};
    return Error{ErrorCode::bad_request, "the ZeroMQ front is not running"};
  }
  if (number == SIGTERM) warn_of_unstored_messages();
  if (number == SIGTERM || number == SIGKILL) {
    process->stopping = true;
    (void)write_pid_file(pid_file, *process);  // A full disk must not prevent a stop.
    return signal_until_ended({*process}, "the ZeroMQ front", number == SIGKILL,
                              [this] { return sleep(); });
  }
  if (::kill(process->pid, number) != 0) {
    return Error{ErrorCode::io, fmt::format("cannot signal the ZeroMQ front (process {}): {}",
                                            process->pid, std::strerror(errno))};
  }
  const ProcessState before = number == SIGSTOP ? ProcessState::running : ProcessState::paused;
  while (process->state() == before) RETURN_IF_ERROR(sleep());
  return {};
}

Result<void> LocalCluster::start_zeromq(Duration timeout) {
  Survey survey;
  ASSIGN_OR_RETURN(control, take_control(survey));
  RETURN_IF_ERROR(check_has_zeromq(configuration_));
  if (zeromq_state() == ProcessState::paused) return signal_zeromq(SIGCONT);
  return companions({zeromq_front_kind()}).start(timeout);
}

Result<void> LocalCluster::restart_zeromq(Duration timeout) {
  Survey survey;
  ASSIGN_OR_RETURN(control, take_control(survey));
  RETURN_IF_ERROR(check_has_zeromq(configuration_));
  warn_of_unstored_messages();
  return companions({zeromq_front_kind()}).restart(timeout);
}

Result<void> LocalCluster::heal_zeromq(Duration timeout) {
  const auto process = read_pid_file(zeromq_pid_file(configuration_));
  if (!process || (process->state() == ProcessState::running && !process->stopping)) return {};
  if (process->state() == ProcessState::paused) {
    tell("resumed the ZeroMQ front");
    return signal_zeromq(SIGCONT);
  }
  return check_has_zeromq(configuration_) ? start_zeromq(timeout) : Result<void>();
}

}  // namespace paxledger::local_cluster
