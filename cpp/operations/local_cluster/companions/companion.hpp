// Describes a companion: a process that runs beside the nodes as their client, such as a front or
// the mirror. The Supervisor starts and stops all of them.
//
// A new kind of companion needs a CompanionKind, and a line in companion_kinds() (supervisor.cpp).
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "network/config/configuration.hpp"
#include "operations/health/bus/held_messages.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// What the command that starts companions gives to each of them.
struct CompanionHost {
  const config::Configuration& configuration;
  std::filesystem::path programs;  // their folder; if empty, that of this executable, or PATH
  bool die_with_parent = false;
  std::function<void(const std::string&)> tell;
  std::function<Result<void>()> sleep;                     // for a moment; an error ends the wait
  std::function<void(const health::Losses&)> note_losses;  // gets what has ended with a companion

  // Errors: io, if there is no such program.
  [[nodiscard]] Result<std::filesystem::path> program(const std::string& name) const;
};

struct Companion {
  std::string name;     // of its files in the data folder: NAME.pid, NAME.log and NAME.settings
  std::string label;    // for messages, such as "the etcd front of node 1"
  std::string address;  // for messages: where it serves; may be empty
  std::filesystem::path program;
  std::vector<std::string> flags;  // The program must also take --die-with-parent PID.
  // Whether a restart ends the old process only after the new one serves. The two must then be able
  // to share their ports.
  bool overlaps = false;

  // Optional. Runs right before each start, and returns false to leave the start out.
  std::function<Result<bool>()> prepare;
  // Waits until the new process serves or has ended, and returns a remark for the user, if any.
  // After the error `timeout`, whose text continues the label, the process is killed. After other
  // errors it runs on.
  std::function<Result<std::string>(const Process&)> await;
  // Optional. Runs once the new process serves, and the old one beside it has ended.
  std::function<void()> after_overlap;
};

struct CompanionKind {
  std::string prefix;  // of the names of its pid files
  std::string label;   // for messages, such as "the etcd front"
  // The keys and sections of cluster.yaml whose edits its processes need a restart for.
  std::vector<std::string> keys;
  // Returns those that the configuration asks of this machine. After an error, no process of this
  // kind is started or replaced. `timeout` is how long the user waits for a start.
  std::function<Result<std::vector<Companion>>(const CompanionHost&, Duration timeout)> describe;

  // The rest is set only for a kind that holds messages, of which it has the only copy until the
  // cluster confirms them. Such a kind has one companion, whose file is PREFIXpid.
  struct Holding {
    using CountLosses = std::function<health::Losses(const std::vector<pid_t>& ended)>;

    // Errors: configuration, if the file asks for none on this machine.
    std::function<Result<void>(const config::Configuration&)> check_is_wanted;
    // Whether one answers, whoever has started it.
    std::function<bool(const config::Configuration&)> answers;
    // Waits while the running process stores what it holds. Errors: io, if it cannot.
    std::function<Result<void>(const CompanionHost&)> check_may_end;
    // Call it before the processes are told to end, and its result with those that have ended.
    std::function<CountLosses(const config::Configuration&)> count_losses;
  };
  std::optional<Holding> holding;
};

}  // namespace paxledger::local_cluster
