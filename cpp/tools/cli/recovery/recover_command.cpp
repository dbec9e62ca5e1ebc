// recover: a new cluster with the newest state that this machine has
// (operations/admin/recovery.hpp).
#include <fmt/format.h>

#include <memory>
#include <utility>

#include "base/try.hpp"
#include "network/config/restore_files.hpp"
#include "operations/admin/recovery.hpp"
#include "tools/cli/cluster/upgrade_command.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/membership/owners.hpp"
#include "tools/cli/recovery/backup_commands.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

Result<ExitCode> recover(const CommonOptions& options, const admin::RecoveryChoice& choice) {
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  const config::Configuration& old = cluster->configuration();
  RETURN_IF_ERROR(check_upgraded(old));
  const auto connect_again = [&options]() -> Result<admin::Connection> {
    ASSIGN_OR_RETURN(connection, connect(options));
    return admin::Connection(std::move(connection));
  };
  ASSIGN_OR_RETURN(made, admin::recover(*cluster, connect_again, choice, backup_observer()));
  const std::string folder = old_data_folder(old).string();
  Json json{{"cluster", made.cluster},
            {"keys", made.keys},
            {"messages", made.messages.found},
            {"old", folder},
            {"height", made.height.value()}};
  if (made.lost_through) json["lost_through"] = made.lost_through->value();
  std::string text = fmt::format(
      "the new cluster {} has {} of {}. The old data is in {}. Add machines with `paxledger "
      "member add`, and users with `paxledger user add`",
      made.cluster, amount_text(made.keys, made.messages), made.source, folder);
  mention_missing_messages(made.messages, json, text);
  mention_leased_keys(made.leased_keys_left_out, json, text);
  mention_accounts(old, json, text);
  return print(options, json, text);
}

}  // namespace

void add_recover_command(CommandLine& line) {
  const auto arguments = std::make_shared<admin::RecoveryChoice>();
  Command& command =
      line.add("recover", "Make a new cluster of one node's data, after a majority was lost",
               recover, arguments);
  command.option("--yes", arguments->confirmed, "Give up the old cluster");
  command.option("--lower-revisions", arguments->lower_revisions, kLowerRevisionsHelp);
  command.option("--accept-data-loss", arguments->accepts_loss, kAcceptLossHelp);
  command.example("Continue with the data of this machine", "paxledger recover --yes");
}

}  // namespace paxledger::cli
