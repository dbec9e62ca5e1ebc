#include "operations/local_cluster/companions/zeromq_front.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>

#include "base/try.hpp"
#include "operations/health/bus/bus_words.hpp"
#include "operations/health/bus/held_messages.hpp"
#include "operations/local_cluster/companions/zeromq_user.hpp"
#include "operations/local_cluster/edits/records.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr const char* kZeromqLabel = "the ZeroMQ front";
constexpr Duration kZeromqStartTimeoutMin = std::chrono::seconds(30);

// Whether a front runs that no Supervisor has started. A second one would share its ports.
bool has_foreign_front(const config::Configuration& configuration) {
  for (const auto& file : find_pid_files(configuration.data_dir, "zeromq.")) {
    const auto process = read_pid_file(file);
    if (process && process->state() != ProcessState::stopped) return false;
  }
  const health::FrontReport::State state = health::ask_front(configuration.zeromq_socket()).state;
  return state == health::FrontReport::State::running || state == health::FrontReport::State::hung;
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
  if (entries.empty()) return std::vector<Companion>();
  ASSIGN_OR_RETURN(program, host.program("paxledger"));
  // Like a node, the front reads its settings from a record if they differ from the file.
  const bool needs_record = !matches_its_file(configuration);
  const auto pid_file = zeromq_pid_file(configuration);
  Companion front{.name = "zeromq", .label = kZeromqLabel, .program = std::move(program)};
  front.flags = {"zeromq", "--file", needs_record ? record_file(pid_file) : configuration.file};
  front.overlaps = true;
  front.prepare = [&host, needs_record, pid_file]() -> Result<bool> {
    if (has_foreign_front(host.configuration)) {
      host.tell(fmt::format("{} is already running, as a service or by hand", kZeromqLabel));
      return false;
    }
    if (needs_record) RETURN_IF_ERROR(write_record(pid_file, host.configuration, 0));
    return true;
  };
  front.await = [&host, timeout](const Process& process) {
    return await_zeromq(host, process, timeout);
  };
  front.after_overlap = [&host] {
    const auto narrowed = narrow_zeromq_user(host.configuration);
    if (narrowed) return;
    host.tell(fmt::format("warning: {} may keep the rights of earlier entries: {}", kZeromqLabel,
                          narrowed.error().message));
  };
  return std::vector{std::move(front)};
}

Result<void> check_has_zeromq(const config::Configuration& configuration) {
  if (!config::zeromq_entries_here(configuration).empty()) return {};
  return Error{ErrorCode::configuration,
               fmt::format("there is no ZeroMQ front: {} has no entry in `zeromq` for this machine",
                           configuration.file.string())};
}

bool front_answers(const config::Configuration& configuration) {
  return health::ask_front(configuration.zeromq_socket()).state !=
         health::FrontReport::State::stopped;
}

Result<void> check_all_stored(const CompanionHost& host) {
  ASSIGN_OR_RETURN(held, health::await_stored(host.configuration, host.sleep));
  if (held.messages == 0) return {};
  return Error{
      ErrorCode::io,
      fmt::format("the ZeroMQ front keeps running, because it has the only copy of {} that the "
                  "cluster does not take.\n`paxledger status` shows why. Start the nodes with "
                  "`paxledger up`, or make room for the messages, and then try again.\nTo give "
                  "these messages up, add --accept-data-loss, or call "
                  "stop(accept_data_loss=True) in Python.",
                  health::held_text(held))};
}

CompanionKind::Holding::CountLosses count_lost_messages(
    const config::Configuration& configuration) {
  return std::bind_front(&health::LossCount::read,
                         std::make_shared<health::LossCount>(configuration));
}

}  // namespace

std::filesystem::path zeromq_pid_file(const config::Configuration& configuration) {
  return configuration.data_dir / "zeromq.pid";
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
  if (config::zeromq_entries_here(configuration).empty()) return std::nullopt;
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
                                            .check_may_end = check_all_stored,
                                            .count_losses = count_lost_messages}};
}

}  // namespace paxledger::local_cluster
