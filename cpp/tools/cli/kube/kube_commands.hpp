// What the commands below `kube` share.
#pragma once

#include <string>

#include "tools/cli/commands.hpp"
#include "undo/kube/objects/changes.hpp"

namespace paxledger::cli {

// Connects as other commands do, but has advice for users of kubectl if no cluster is named.
[[nodiscard]] Result<Connection> connect_for_kube(const CommonOptions& options);

// Adds the objects as arguments, -n, -A, --exclude and --etcd-prefix.
void add_selection_options(Command& command, kube::Selection& selection);

struct KubeBackupArguments {
  std::string file;
  std::string keys;

  // Adds --backup and --keys.
  void add_to(Command& command);
  // Reads the objects that the selection can lead to.
  [[nodiscard]] Result<kube::Backup> read(const kube::Selection& selection,
                                          const kv::Moment& moment) const;
};

// Returns {"key", "namespace", "kind", "name"}.
[[nodiscard]] Json object_json(std::string_view key, const kube::ObjectName& name);
// Returns "deployment.apps/web", and " -n shop" unless that is the selected namespace. It is
// escaped.
[[nodiscard]] std::string object_text(const kube::ObjectName& name,
                                      const kube::Selection& selection);
// Returns each line with its mark and a space.
[[nodiscard]] arguments::Words marked(const std::vector<value_diff::Line>& lines);

void add_kube_undo_commands(CommandLine& line);     // undelete and undo
void add_kube_history_commands(CommandLine& line);  // changes and history
void add_kube_get_command(CommandLine& line);

}  // namespace paxledger::cli
