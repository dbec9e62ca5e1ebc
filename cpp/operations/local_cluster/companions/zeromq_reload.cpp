#include "operations/local_cluster/companions/zeromq_reload.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <functional>
#include <set>
#include <string>

#include "base/os/replace_file.hpp"
#include "base/try.hpp"
#include "operations/health/bus/bus_words.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "operations/local_cluster/companions/zeromq_user.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/logs.hpp"

namespace paxledger::local_cluster {
namespace {

// For the journals of removed entries: without any progress, and in all.
constexpr Duration kRemovedStandstillMax = std::chrono::seconds(3);
constexpr Duration kRemovedTimeMax = std::chrono::seconds(60);

// Returns the first report of the process for which `is_wanted` holds.
Result<health::FrontReport> await_report(
    const CompanionHost& host, const Process& process, Duration timeout,
    const std::function<bool(const health::FrontReport&)>& is_wanted) {
  const auto until = std::chrono::steady_clock::now() + timeout;
  while (process.state() != ProcessState::stopped && std::chrono::steady_clock::now() < until) {
    health::FrontReport report = health::ask_front(host.configuration.zeromq_socket());
    if (report.pid == process.pid && is_wanted(report)) return report;
    RETURN_IF_ERROR(host.sleep());
  }
  return Error{ErrorCode::io,
               fmt::format("the ZeroMQ front (process {}) does not answer, so it may lack the "
                           "edits. See {}; `paxledger restart --only-zeromq --force` replaces it",
                           process.pid, log_file(zeromq_pid_file(host.configuration)).string())};
}

// The entries that the settings no longer have, but whose journals the front still stores.
struct RemovedEntries {
  std::set<std::string> topics;
  std::uint64_t messages = 0;

  explicit RemovedEntries(const health::FrontReport& report) {
    for (const health::FrontReport::Entry& entry : report.entries) {
      if (entry.state != zeromq::EntryState::removed) continue;
      topics.insert(entry.topic);
      messages += entry.buffered_messages;
    }
  }
};

// Returns the last report.
Result<health::FrontReport> await_removed_stored(const CompanionHost& host,
                                                 health::FrontReport report) {
  const auto began = std::chrono::steady_clock::now();
  for (auto progress_at = began; !RemovedEntries(report).topics.empty();) {
    const auto now = std::chrono::steady_clock::now();
    if (now - progress_at > kRemovedStandstillMax || now - began > kRemovedTimeMax) break;
    RETURN_IF_ERROR(host.sleep());
    health::FrontReport next = health::ask_front(host.configuration.zeromq_socket());
    if (next.state == health::FrontReport::State::stopped) return next;
    if (!next.has_answered) continue;
    if (RemovedEntries(next).messages < RemovedEntries(report).messages) progress_at = now;
    report = std::move(next);
  }
  return report;
}

void fit_user(const CompanionHost& host, const health::FrontReport& report) {
  if (!report.has_answered) return;
  const RemovedEntries removed(report);
  // Narrower rights can wait until the cluster takes writes. Wider ones may be what it lacks.
  if (removed.topics.empty() && !report.cluster_problem.empty()) return;
  const auto fitted = fit_zeromq_user(host.configuration, removed.topics);
  if (fitted) return;
  host.tell("warning: the ZeroMQ front may keep the rights of earlier entries: " +
            fitted.error().message);
}

}  // namespace

bool front_can_reload(const config::Configuration& configuration, const Process& process,
                      const std::filesystem::path& program) {
  std::error_code unknown;
  if (!std::filesystem::equivalent(fmt::format("/proc/{}/exe", process.pid), program, unknown)) {
    return false;
  }
  const std::filesystem::path pid_file = zeromq_pid_file(configuration);
  const auto changed = changes_since_start(pid_file, process.pid, configuration);
  if (!changed || changed->contains("zeromq_journal")) return false;
  const std::string file = process.option("--file").value_or("");
  if (!std::filesystem::equivalent(file, zeromq_settings_file(configuration), unknown))
    return false;
  // SIGHUP would end a front without a journal.
  const health::FrontReport report = health::ask_front(configuration.zeromq_socket());
  return report.pid != process.pid || !report.journal_dir.empty();
}

Result<void> reload_front(const CompanionHost& host, const Process& process, Duration timeout) {
  ::kill(process.pid, SIGCONT);  // It may be paused.
  const auto has_journal = [](const health::FrontReport& report) {
    return !report.journal_dir.empty();
  };
  ASSIGN_OR_RETURN(before, await_report(host, process, timeout, has_journal));
  const std::filesystem::path pid_file = zeromq_pid_file(host.configuration);
  const std::string old_record = read_all(record_file(pid_file));
  const auto restore_record = [&](Error error) {
    (void)os::replace_file(record_file(pid_file), old_record, {.sync = os::Sync::nothing});
    return error;
  };
  RETURN_IF_ERROR(write_record(pid_file, host.configuration, process.pid));
  if (::kill(process.pid, SIGHUP) != 0) {
    return restore_record({ErrorCode::io, fmt::format("cannot signal the ZeroMQ front (process "
                                                      "{}): {}",
                                                      process.pid, std::strerror(errno))});
  }
  const auto after = await_report(host, process, timeout, [&](const health::FrontReport& report) {
    return report.reloads > before.reloads;
  });
  if (!after) {
    // A front without entries ends once it has stored its journal.
    const bool has_finished = process.state() == ProcessState::stopped &&
                              config::zeromq_entries_here(host.configuration).empty();
    // Otherwise the edits count as not applied, so that the next command tries again.
    return has_finished ? Result<void>() : restore_record(after.error());
  }
  if (!after->reload_problem.empty()) {
    return restore_record(
        {ErrorCode::configuration,
         "the ZeroMQ front keeps its earlier settings: " + after->reload_problem});
  }
  host.tell(fmt::format("reloaded the ZeroMQ front (process {})", process.pid));
  return {};
}

Result<bool> settle_front(const CompanionHost& host, const Process& process) {
  const bool has_entries = !config::zeromq_entries_here(host.configuration).empty();
  health::FrontReport report = health::ask_front(host.configuration.zeromq_socket());
  if (report.pid != process.pid) return has_entries || process.state() != ProcessState::stopped;
  fit_user(host, report);
  if (RemovedEntries(report).topics.empty()) return has_entries;
  ASSIGN_OR_RETURN(last, await_removed_stored(host, std::move(report)));
  const RemovedEntries left(last);
  if (left.topics.empty()) {
    fit_user(host, last);
    return has_entries;
  }
  host.note_unstored(fmt::format(
      "the journal of the ZeroMQ front still has {} of earlier entries, which the cluster does not "
      "take now. The front keeps trying, and `paxledger status` shows why",
      health::messages_text(left.messages)));
  return true;
}

}  // namespace paxledger::local_cluster
