#include "operations/local_cluster/companions/zeromq_front.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "base/try.hpp"
#include "operations/local_cluster/companions/zeromq_journal.hpp"
#include "operations/local_cluster/companions/zeromq_reload.hpp"
#include "operations/local_cluster/edits/records.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr const char* kZeromqLabel = "the ZeroMQ front";
constexpr Duration kZeromqStartTimeoutMin = std::chrono::seconds(30);

// Without entries, a front still stores what the journal holds.
bool needs_front(const config::Configuration& configuration) {
  return !config::zeromq_entries_here(configuration).empty() ||
         journal_may_hold_messages(configuration);
}

std::optional<Process> find_front(const std::filesystem::path& pid_file) {
  const auto process = read_pid_file(pid_file);
  return process && process->state() != ProcessState::stopped ? process : std::nullopt;
}

// Returns the report of a front that no command has started. A second one would share its ports.
std::optional<health::FrontReport> ask_foreign_front(const config::Configuration& configuration) {
  for (const auto& file : find_pid_files(configuration.data_dir, "zeromq.")) {
    if (find_front(file)) return std::nullopt;
  }
  health::FrontReport report = health::ask_front(configuration.zeromq_socket());
  const bool runs = report.state == health::FrontReport::State::running ||
                    report.state == health::FrontReport::State::hung;
  return runs ? std::optional(std::move(report)) : std::nullopt;
}

Result<bool> prepare_zeromq(const CompanionHost& host) {
  const config::Configuration& configuration = host.configuration;
  if (const auto foreign = ask_foreign_front(configuration)) {
    const char* const advice = foreign->journal_dir.empty()
                                   ? "restart it"
                                   : "send it SIGHUP, as `systemctl reload paxledger-zeromq` does";
    host.tell(fmt::format("{} is already running, as a service or by hand. To apply edits, {}",
                          kZeromqLabel, advice));
    return false;
  }
  RETURN_IF_ERROR(write_record(zeromq_pid_file(configuration), configuration, 0));
  return true;
}

// The pid tells the new front from the one that it replaces.
Result<std::string> await_zeromq(const CompanionHost& host, const Process& process,
                                 Duration timeout) {
  const auto until = std::chrono::steady_clock::now() + std::max(timeout, kZeromqStartTimeoutMin);
  while (process.state() != ProcessState::stopped && std::chrono::steady_clock::now() < until) {
    const health::FrontReport report = health::ask_front(host.configuration.zeromq_socket());
    if (report.pid == process.pid) {
      return report.cluster_problem.empty() ? ""
                                            : "it stores nothing yet: " + report.cluster_problem;
    }
    RETURN_IF_ERROR(host.sleep());
  }
  return Error{ErrorCode::timeout, "does not serve"};
}

void tell_of_entries_elsewhere(const CompanionHost& host,
                               const std::vector<config::ZeromqEntry>& here) {
  for (const config::ZeromqEntry& entry : host.configuration.zeromq.entries) {
    if (std::ranges::count(here, entry) > 0) continue;
    host.tell(fmt::format("note: {} is left to the machine that has its address", entry.label()));
  }
}

Result<std::vector<Companion>> describe_zeromq(const CompanionHost& host, Duration timeout) {
  const config::Configuration& configuration = host.configuration;
  const auto entries = config::zeromq_entries_here(configuration);
  tell_of_entries_elsewhere(host, entries);
  if (!needs_front(configuration)) return std::vector<Companion>();
  ASSIGN_OR_RETURN(program, host.program("paxledger"));
  Companion front{.name = "zeromq", .label = kZeromqLabel, .program = program};
  front.flags = {"zeromq", "--file", zeromq_settings_file(configuration)};
  front.overlaps = true;
  front.may_finish = entries.empty();
  front.prepare = [&host] { return prepare_zeromq(host); };
  front.await = [&host, timeout](const Process& process) {
    return await_zeromq(host, process, timeout);
  };
  front.reload = [&host, timeout, path = program](const Process& process) -> Result<bool> {
    if (!front_can_reload(host.configuration, process, path)) return false;
    RETURN_IF_ERROR(reload_front(host, process, timeout));
    return true;
  };
  front.settle = [&host](const Process& process) { return settle_front(host, process); };
  return std::vector{std::move(front)};
}

Result<void> check_has_zeromq(const config::Configuration& configuration) {
  if (needs_front(configuration)) return {};
  return Error{ErrorCode::configuration,
               fmt::format("there is no ZeroMQ front: {} has no entry in `zeromq` for this machine",
                           configuration.file.string())};
}

bool front_answers(const config::Configuration& configuration) {
  return health::ask_front(configuration.zeromq_socket()).state !=
         health::FrontReport::State::stopped;
}

bool running_front_can_reload(const CompanionHost& host) {
  const auto process = find_front(zeromq_pid_file(host.configuration));
  const auto program = host.program("paxledger");
  return process && program && front_can_reload(host.configuration, *process, *program);
}

bool front_may_be_outdated(const config::Configuration& configuration) {
  const auto process = find_front(zeromq_pid_file(configuration));
  if (!process) return false;
  const auto changed =
      changes_since_start(zeromq_pid_file(configuration), process->pid, configuration);
  // No record tells whether the content of a key file has changed.
  const auto has_curve = [](const config::ZeromqEntry& entry) { return entry.curve.has_value(); };
  return !changed || !changed->empty() ||
         std::ranges::any_of(configuration.zeromq.entries, has_curve);
}

}  // namespace

std::filesystem::path zeromq_pid_file(const config::Configuration& configuration) {
  return configuration.data_dir / "zeromq.pid";
}

std::filesystem::path zeromq_settings_file(const config::Configuration& configuration) {
  const bool needs_secret = !configuration.secret_key.empty() && matches_its_file(configuration);
  return needs_secret ? configuration.file : record_file(zeromq_pid_file(configuration));
}

std::optional<health::FrontReport> ask_own_front(const config::Configuration& configuration) {
  // The credentials of a user may lie in the folder of another cluster.
  if (!configuration.secret_key.empty() || configuration.nodes_here().empty()) return std::nullopt;
  const auto process = read_pid_file(zeromq_pid_file(configuration));
  const ProcessState state = process ? process->state() : ProcessState::stopped;
  if (state == ProcessState::paused) {
    return health::FrontReport{{.pid = process->pid}, health::FrontReport::State::paused};
  }
  health::FrontReport report = health::ask_front(configuration.zeromq_socket());
  if (report.state == health::FrontReport::State::running ||
      report.state == health::FrontReport::State::hung) {
    return report;
  }
  if (state == ProcessState::running && report.state == health::FrontReport::State::stopped) {
    report.state = health::FrontReport::State::unreachable;
    report.error = "it is starting or stopping";
    report.pid = process->pid;
    return report;
  }
  if (!needs_front(configuration)) return std::nullopt;
  return report;
}

std::vector<health::FrontReport> ask_fronts(const config::Configuration& configuration) {
  if (auto own = ask_own_front(configuration)) return {std::move(*own)};
  if (configuration.secret_key.empty() || !configuration.zeromq.http) return {};
  net::Address address = *configuration.zeromq.http;
  const auto token = configuration.read_http_token(address);
  if (address.is_wildcard()) address.host = "127.0.0.1";
  return {health::ask_front(address, token ? *token : "")};
}

CompanionKind zeromq_front_kind() {
  return {.prefix = "zeromq.",
          .label = kZeromqLabel,
          .keys = {"zeromq", "zeromq_http", "zeromq_journal", "local_users"},
          .describe = describe_zeromq,
          .holding = CompanionKind::Holding{.check_is_wanted = check_has_zeromq,
                                            .answers = front_answers,
                                            .can_reload = running_front_can_reload,
                                            .may_be_outdated = front_may_be_outdated,
                                            .check_may_end = check_front_may_end,
                                            .end_with = end_front_with}};
}

}  // namespace paxledger::local_cluster
