// The ZeroMQ front by itself: its faults, and the care for the messages that it holds. A front that
// a fault has ended keeps its pid file, by which heal() knows that it is missing.
#include <fmt/format.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "base/try.hpp"
#include "operations/health/bus/bus_words.hpp"
#include "operations/health/bus/held_messages.hpp"
#include "operations/local_cluster/companions/supervisor.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "operations/local_cluster/edits/survey.hpp"
#include "operations/local_cluster/local_cluster.hpp"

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

Result<void> LocalCluster::check_zeromq_can_end() {
  if (zeromq_state() == ProcessState::stopped) return {};
  // A paused front cannot tell what it holds, and its stop would resume it anyway.
  if (zeromq_state() == ProcessState::paused) RETURN_IF_ERROR(signal_zeromq(SIGCONT));
  ASSIGN_OR_RETURN(held, health::await_stored(configuration_, [this] { return sleep(); }));
  if (held.messages == 0) return {};
  return Error{
      ErrorCode::io,
      fmt::format(
          "the ZeroMQ front keeps running, because it has the only copy of {} that the "
          "cluster does not take.\n`paxledger status` shows why. Start the nodes with "
          "`paxledger up`, or make room for the messages, and then try again.{}",
          health::held_text(held),
          protects_messages_ ? "\nTo give these messages up, add --accept-data-loss." : "")};
}

std::string LocalCluster::count_losses_of(const std::function<void()>& step) {
  // After an interrupted overlap, there are two.
  std::vector<Process> fronts;
  for (const auto& file : find_pid_files(configuration_.data_dir, zeromq_front_kind().prefix)) {
    const auto process = read_pid_file(file);
    if (process && process->state() != ProcessState::stopped) fronts.push_back(*process);
  }
  std::optional<health::LossCount> count;
  if (!fronts.empty()) count.emplace(configuration_);
  step();
  std::vector<pid_t> ended;
  for (const Process& front : fronts) {
    if (front.state() == ProcessState::stopped) ended.push_back(front.pid);
  }
  const health::Losses losses = count ? count->read(ended) : health::Losses();
  losses_ = {losses_.messages + losses.messages, losses_.is_uncounted || losses.is_uncounted,
             losses.warning};
  return losses_.warning;
}

Result<void> LocalCluster::replace_zeromq(Duration timeout) {
  if (protects_messages_) RETURN_IF_ERROR(check_zeromq_can_end());
  Result<void> replaced;
  const std::string loss =
      count_losses_of([&] { replaced = companions({zeromq_front_kind()}).restart(timeout); });
  if (!loss.empty()) tell("warning: " + loss);
  return replaced;
}

Result<void> LocalCluster::signal_zeromq(int number) {
  const auto pid_file = zeromq_pid_file(configuration_);
  auto process = read_pid_file(pid_file);
  if (!process || process->state() == ProcessState::stopped) {
    RETURN_IF_ERROR(check_has_zeromq(configuration_));
    if (health::ask_front(configuration_.zeromq_socket()).state !=
        health::FrontReport::State::stopped) {
      return Error{
          ErrorCode::bad_request,
          "a service or a command of yours runs the ZeroMQ front, not `paxledger up`. Stop "
          "or restart it in that way"};
    }
    if (number == SIGTERM) return {};
    return Error{ErrorCode::bad_request, "the ZeroMQ front is not running"};
  }
  if (number == SIGTERM || number == SIGKILL) {
    process->stopping = true;
    (void)write_pid_file(pid_file, *process);  // A full disk must not prevent a stop.
    const auto end_it = [&](bool kill) {
      return signal_until_ended({*process}, "the ZeroMQ front", kill, [this] { return sleep(); });
    };
    if (number == SIGKILL) return end_it(true);  // A crash gives no notice.
    Result<void> ended;
    const std::string loss = count_losses_of([&] { ended = end_it(false); });
    if (!loss.empty()) tell("warning: " + loss);
    return ended;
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
  ASSIGN_OR_RETURN(control, take_control(survey, Unapplied::fail));
  if (!survey.needs_stop.empty()) return Error{ErrorCode::configuration, stop_warning(survey)};
  RETURN_IF_ERROR(check_has_zeromq(configuration_));
  RETURN_IF_ERROR(replace_zeromq(timeout));
  warn_of_unapplied_edits(survey);
  return {};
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
