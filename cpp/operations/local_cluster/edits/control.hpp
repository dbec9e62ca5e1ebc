// One command that starts processes, and so brings the cluster in line with its file
// (docs/decisions/0115 and 0116).
//
// It takes the lock, reads the file again, and surveys it (survey.hpp). up() then adds nodes, and
// reports the other edits. apply() and restart_all() also replace processes and remove nodes, or
// else fail. Nodes are added before others leave.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "operations/local_cluster/companions/companion.hpp"
#include "operations/local_cluster/edits/resize.hpp"
#include "operations/local_cluster/edits/survey.hpp"

namespace paxledger::local_cluster {

// local_cluster.hpp describes the public methods. Call one of them, and then destroy the object.
//
// Invariants:
//  1. It holds control.lock of the data folder for as long as it lives.
//  2. The configuration of the context, `survey_` and `resize_` are of the same survey.
class Control {
 public:
  // Errors: bad_request, if another command has the lock, nodes run without files, or the nodes are
  // of another cluster; configuration; io.
  [[nodiscard]] static Result<std::unique_ptr<Control>> take(Context& context,
                                                             NodeProcesses& processes);
  Control(Context& context, NodeProcesses& processes, ControlLock lock, Survey survey);

  [[nodiscard]] Result<void> up(Duration timeout, const UpOptions& options);
  [[nodiscard]] Result<void> apply(Duration timeout);
  [[nodiscard]] Result<void> restart_all(Duration timeout, const RestartOptions& options);
  [[nodiscard]] Result<void> start(NodeId node);
  [[nodiscard]] Result<void> start_companion(const CompanionKind& kind, Duration timeout);
  [[nodiscard]] Result<void> restart_companion(const CompanionKind& kind, Duration timeout,
                                               const RestartOptions& options);

 private:
  // Reads the file again, and takes on the configuration of the survey.
  [[nodiscard]] Result<void> survey_file();
  // Returns why the file, or its `nodes`, can never be applied as it is; or an empty text.
  [[nodiscard]] const std::string& obstacle() const;
  // Errors: configuration, with the obstacle. Otherwise it warns of harmless leftovers.
  [[nodiscard]] Result<void> check_applicable() const;
  void warn_of_remarks() const;
  // Returns a sentence with advice for each edit that running processes are known to lack.
  [[nodiscard]] std::vector<std::string> unapplied() const;
  // Warns of what only may be such an edit.
  void warn_of_doubts() const;
  void warn_of_unapplied() const;

  // Starts nodes and companions, and gives the new nodes their votes. Without Restarts::all, it
  // leaves the reason in `postponed_` if those have to wait.
  [[nodiscard]] Result<void> bring_up(Duration timeout, Resize::Restarts restarts,
                                      bool starts_companions = true);
  [[nodiscard]] Result<void> grow(Duration timeout, Resize::Restarts restarts);
  [[nodiscard]] Result<void> shrink(Duration timeout, DataLoss loss);
  // Returns the kinds of companions that run, and can take over the file without a new process.
  [[nodiscard]] std::vector<CompanionKind> reloadable_kinds() const;
  // Reloads or replaces the running companions that hold messages, unless they are current.
  [[nodiscard]] Result<void> update_holding(Duration timeout, DataLoss loss) const;
  // Stops the processes with other settings at the same time.
  [[nodiscard]] Result<void> stop_outdated(DataLoss loss);
  // Applies the edits of `nodes`.
  [[nodiscard]] Result<void> change_nodes(Duration timeout, DataLoss loss);
  [[nodiscard]] NodeStarter starter() const;
  [[nodiscard]] const config::Configuration& configuration() const {
    return context_.configuration();
  }

  Context& context_;
  NodeProcesses& processes_;
  NodeProbe probe_;
  ControlLock lock_;
  Survey survey_;
  std::unique_ptr<Resize> resize_;
  std::string postponed_;
};

}  // namespace paxledger::local_cluster
