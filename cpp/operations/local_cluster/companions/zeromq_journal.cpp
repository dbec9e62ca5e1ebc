#include "operations/local_cluster/companions/zeromq_journal.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "base/try.hpp"
#include "network/config/quantities.hpp"
#include "operations/health/bus/bus_words.hpp"
#include "operations/health/bus/held_messages.hpp"

namespace paxledger::local_cluster {
namespace {

using health::FrontReport;

// An election, and the front's next attempt after it, take less than 5 s.
constexpr health::StoringLimits kLimitsOfOnlyCopy{std::chrono::seconds(5),
                                                  std::chrono::seconds(60)};
constexpr health::StoringLimits kLimitsOfJournal{std::chrono::seconds(1), std::chrono::seconds(10)};

std::filesystem::path journal_folder(const config::Configuration& configuration) {
  const std::filesystem::path& named = configuration.zeromq.journal_dir;
  return named.empty() ? configuration.data_dir / "zeromq-journal" : named;
}

// The journal of each entry is a subfolder with a number as its name.
bool has_subfolder(const std::filesystem::path& folder) {
  std::error_code error;
  for (std::filesystem::directory_iterator each(folder, error), end; each != end;
       each.increment(error)) {
    if (config::parse_decimal<std::uint64_t>(each->path().filename().string())) return true;
  }
  return false;
}

// Whether the file names another folder for the journal than `used`, which may be empty.
bool is_journal_moving(const std::filesystem::path& used,
                       const config::Configuration& configuration) {
  // The credentials of a user do not tell where the journal lies.
  if (!configuration.secret_key.empty()) return false;
  const std::filesystem::path next = journal_folder(configuration);
  std::error_code unknown;
  return !used.empty() && used != next && !std::filesystem::equivalent(used, next, unknown);
}

std::string waiting_text(std::uint64_t count) {
  if (count == 0) return "messages may wait";
  return health::messages_text(count) + (count == 1 ? " waits" : " wait");
}

std::string moving_advice(std::uint64_t count, const std::filesystem::path& used) {
  if (!has_subfolder(used)) return {};
  return fmt::format(
      "{} in {}, the earlier journal of the ZeroMQ front. To store them, set "
      "`zeromq_journal` back to that folder for a while",
      waiting_text(count), used.string());
}

// Returns why the messages of a front may end with it, or an empty text.
std::string why_only_copy(const FrontReport& front) {
  if (!front.has_answered) return {};
  if (front.journal_dir.empty()) return "its release has no journal";
  return front.journal_problem.empty() ? "" : "its journal fails: " + front.journal_problem;
}

// While programs send, a front always holds something, but nothing for long.
bool is_stuck(const FrontReport& front) {
  return front.held().messages > 0 &&
         (!front.cluster_problem.empty() || front.held().oldest_s >= 1);
}

// Returns a sentence on what a front has left behind, or an empty text. `before` is its last
// report.
std::string leftovers_text(const FrontReport& before, const config::Configuration& configuration) {
  const std::uint64_t count = before.held().messages;
  if (const std::string why = why_only_copy(before); !why.empty() && is_stuck(before)) {
    return fmt::format(
        "the ZeroMQ front may have LOST {} that the cluster had not confirmed, "
        "because {}. See {}",
        health::messages_text(count), why, (configuration.data_dir / "zeromq.log").string());
  }
  if (is_journal_moving(before.journal_dir, configuration)) {
    return moving_advice(count, before.journal_dir);
  }
  if (!journal_may_hold_messages(configuration)) return {};
  // A front that runs now stores them.
  if (health::ask_front(configuration.zeromq_socket()).state != FrontReport::State::stopped) {
    return {};
  }
  return fmt::format("{} in the journal of the ZeroMQ front, {}, for the next `paxledger up`",
                     waiting_text(count), journal_folder(configuration).string());
}

}  // namespace

bool journal_may_hold_messages(const config::Configuration& configuration) {
  return has_subfolder(journal_folder(configuration));
}

std::string journal_left_behind(const config::Configuration& earlier,
                                const config::Configuration& now) {
  const std::filesystem::path used = journal_folder(earlier);
  if (!is_journal_moving(used, now)) return {};
  const FrontReport front = health::ask_front(now.zeromq_socket());
  const bool is_in_use = is_journal_moving(front.journal_dir, now);
  return is_in_use ? "" : moving_advice(0, used);
}

Result<void> check_front_may_end(const CompanionHost& host) {
  const std::filesystem::path socket = host.configuration.zeromq_socket();
  const FrontReport front = health::ask_front(socket);
  std::string why = why_only_copy(front);
  if (why.empty() && is_journal_moving(front.journal_dir, host.configuration)) {
    why = "`zeromq_journal` now names another folder than " + front.journal_dir;
  }
  if (why.empty()) return {};
  ASSIGN_OR_RETURN(held, health::await_stored(socket, kLimitsOfOnlyCopy, host.sleep));
  if (held.messages == 0) return {};
  return Error{
      ErrorCode::io,
      fmt::format("the ZeroMQ front keeps running, because it has the only copy of {} that the "
                  "cluster does not take, and {}.\n`paxledger status` shows why. Start the nodes "
                  "with `paxledger up`, or make room for the messages, and then try again.\nTo "
                  "give these messages up, add --accept-data-loss, or call "
                  "stop(accept_data_loss=True) in Python.",
                  health::held_text(held), why)};
}

Result<void> end_front_with(const CompanionHost& host, const std::function<Result<void>()>& step) {
  const std::filesystem::path socket = host.configuration.zeromq_socket();
  FrontReport before = health::ask_front(socket);
  if (before.held().messages > 0) {
    RETURN_IF_ERROR(health::await_stored(socket, kLimitsOfJournal, host.sleep));
    before = health::ask_front(socket);
  }
  const Process process = Process::find(before.pid);
  Result<void> done = step();
  if (before.has_answered && process.state() != ProcessState::stopped) return done;
  const std::string text = leftovers_text(before, host.configuration);
  if (!text.empty()) host.note_unstored(text);
  return done;
}

}  // namespace paxledger::local_cluster
