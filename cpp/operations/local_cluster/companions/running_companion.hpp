// The one process of a kind of companion that holds messages (companion.hpp): its signals, and
// whether it may end. One that a signal has ended keeps its pid file, which shows that it is
// missing.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "operations/local_cluster/companions/companion.hpp"

namespace paxledger::local_cluster {

class RunningCompanion {
 public:
  // Precondition: the kind has `holding`.
  RunningCompanion(CompanionHost host, const CompanionKind& kind);

  [[nodiscard]] ProcessState state() const;
  // Whether it has started since the last stop of all companions, but has ended or is ending.
  [[nodiscard]] bool is_missing() const;
  // Errors: configuration, if this machine needs none.
  [[nodiscard]] Result<void> check_is_wanted() const;

  // Sends SIGKILL, SIGTERM, SIGSTOP or SIGCONT, and waits for the effect. Errors: configuration;
  // bad_request, if it does not run, or somebody else runs it; io.
  [[nodiscard]] Result<void> signal(int number) const;
  // Waits until it has stored what would end with it. Errors: io, if it cannot.
  [[nodiscard]] Result<void> check_may_end() const;

 private:
  // Returns the process, unless it has ended.
  [[nodiscard]] std::optional<Process> find() const;
  [[nodiscard]] std::filesystem::path pid_file() const;

  CompanionHost host_;
  std::string prefix_;
  std::string label_;
  CompanionKind::Holding holding_;
};

}  // namespace paxledger::local_cluster
