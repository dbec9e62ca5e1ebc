// Starts, reloads, replaces and stops the companions of a cluster.yaml (companion.hpp).
//
// The data folder has NAME.pid (operations/local_cluster/process.hpp), NAME.settings
// (operations/local_cluster/edits/records.hpp) and NAME.log for each companion. While a restart
// overlaps, NAME.old.pid names the old process. These files are all the state, so the next command
// finishes what an interrupted one has begun.
#pragma once

#include <filesystem>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "operations/local_cluster/companions/companion.hpp"
#include "operations/local_cluster/context.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// Returns all kinds, in the order in which they start.
[[nodiscard]] std::vector<CompanionKind> companion_kinds();
// Returns those that hold messages, or those that do not.
[[nodiscard]] std::vector<CompanionKind> holding_kinds();
[[nodiscard]] std::vector<CompanionKind> stateless_kinds();

// Precondition of all methods: no other command starts or stops companions.
class Companions {
 public:
  explicit Companions(CompanionHost host, std::vector<CompanionKind> kinds = companion_kinds())
      : host_(std::move(host)), kinds_(std::move(kinds)) {}

  // Starts those that do not run, and waits until they serve. Errors name every companion of the
  // first kind with a problem; later kinds are not started.
  [[nodiscard]] Result<void> start(Duration timeout) const;
  // Reloads or replaces them one after the other, and stops those that the configuration no longer
  // names. It ends at the first error, so that the others keep running.
  [[nodiscard]] Result<void> restart(Duration timeout, const RestartOptions& options = {}) const;
  // Waits until each has stored what would end with it. Errors: io, if one cannot.
  [[nodiscard]] Result<void> check_may_end() const;
  // Stops all, also those that the configuration no longer names. It does not call check_may_end().
  // Errors: io.
  [[nodiscard]] Result<void> stop(bool kill) const;

 private:
  using Files = std::vector<std::filesystem::path>;

  [[nodiscard]] Result<void> restart(const CompanionKind& kind, Duration timeout,
                                     const RestartOptions& options) const;
  // Returns false if the companion needs a new process.
  [[nodiscard]] Result<bool> reload(const Companion& companion) const;
  [[nodiscard]] Result<void> settle(const Companion& companion) const;
  // Runs a step that ends processes of this kind, and tells of the messages that they leave.
  [[nodiscard]] Result<void> ending(const CompanionKind& kind,
                                    const std::function<Result<void>()>& step) const;
  [[nodiscard]] Result<void> keep_running(const Companion& companion) const;
  [[nodiscard]] Result<void> replace(const Companion& companion) const;
  [[nodiscard]] Result<void> launch(const Companion& companion) const;
  // Ends the processes of these pid files at the same time, and removes the files.
  [[nodiscard]] Result<void> end(const Files& pid_files, std::string_view label, bool kill) const;
  [[nodiscard]] std::filesystem::path file_of(const Companion& companion, const char* suffix) const;

  CompanionHost host_;
  std::vector<CompanionKind> kinds_;
};

// Both results refer to `context`.
[[nodiscard]] CompanionHost host_of(Context& context);
[[nodiscard]] Companions companions_of(Context& context,
                                       std::vector<CompanionKind> kinds = companion_kinds());

}  // namespace paxledger::local_cluster
