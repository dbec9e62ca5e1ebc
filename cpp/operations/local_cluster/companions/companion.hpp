// Describes a companion: a process that runs beside the nodes as their client, such as a front or
// the mirror. The class Companions starts and stops all of them.
//
// A new kind of companion needs a CompanionKind, and a line in companion_kinds() (companions.cpp).
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "network/config/configuration.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// What the command that starts companions gives to each of them.
struct CompanionHost {
  const config::Configuration& configuration;
  std::filesystem::path programs;  // their folder; if empty, that of this executable, or PATH
  bool die_with_parent = false;
  std::function<void(const std::string&)> tell;
  std::function<Result<void>()> sleep;                    // for a moment; an error ends the wait
  std::function<void(const std::string&)> note_unstored;  // as Options::unstored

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
  bool may_finish = false;  // Its start has also succeeded if it exits with 0.

  // Optional. Runs right before each start, and returns false to leave the start out.
  std::function<Result<bool>()> prepare;
  // Waits until the new process serves or has ended, and returns a remark for the user, if any.
  // After the error `timeout`, whose text continues the label, the process is killed. After other
  // errors it runs on.
  std::function<Result<std::string>(const Process&)> await;
  // Optional. Makes the running process take over the configuration. Returns false if only a new
  // process can.
  std::function<Result<bool>(const Process&)> reload;
  // Optional. Runs after a reload, or once the new process serves and the old one has ended.
  // Returns false if the process has nothing left to do, and is to be stopped.
  std::function<Result<bool>(const Process&)> settle;
};

struct CompanionKind {
  std::string prefix;  // of the names of its pid files
  std::string label;   // for messages, such as "the etcd front"
  // The keys and sections of cluster.yaml whose edits its processes need a restart for.
  std::vector<std::string> keys;
  // Returns those that the configuration asks of this machine. After an error, no process of this
  // kind is started or replaced. `timeout` is how long the user waits for a start.
  std::function<Result<std::vector<Companion>>(const CompanionHost&, Duration timeout)> describe;

  // The rest is set only for a kind that holds messages until the cluster confirms them. Such a
  // kind has one companion, whose file is PREFIXpid.
  struct Holding {
    using Step = std::function<Result<void>()>;

    // Errors: configuration, if this machine needs none.
    std::function<Result<void>(const config::Configuration&)> check_is_wanted;
    // Whether one answers, whoever has started it.
    std::function<bool(const config::Configuration&)> answers;
    // Whether one runs that can take over the configuration without a new process.
    std::function<bool(const CompanionHost&)> can_reload;
    // Whether one runs for which a reload may change something.
    std::function<bool(const config::Configuration&)> may_be_outdated;
    // Waits while the running process stores what would end with it. Errors: io, if it cannot.
    std::function<Result<void>(const CompanionHost&)> check_may_end;
    // Runs a step that ends the process, and tells the host of the messages that it has left.
    std::function<Result<void>(const CompanionHost&, const Step&)> end_with;
  };
  std::optional<Holding> holding;
};

}  // namespace paxledger::local_cluster
