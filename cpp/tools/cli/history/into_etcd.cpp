#include "tools/cli/history/into_etcd.hpp"

#include <fmt/format.h>

#include <utility>

#include "cmdline/terminal/cluster_options.hpp"
#include "tools/cli/mirror/etcd_options.hpp"

namespace paxledger::cli {

void add_into_etcd_options(Command& command, undo::Options& options) {
  command.option("--into-etcd", options.is_on, "Write into the mirrored etcd, or that of --from");
  add_etcd_options(command, options.access);
  command.option("--etcd-max-txn-ops", options.operations_max, "The option --max-txn-ops of etcd")
      .between(1, 8192);
  command.option("--mirror-wait", options.mirror_wait_max,
                 "How long to wait for a mirror that is behind");
  for (const char* name : {"--from", "--etcd-cacert", "--etcd-cert", "--etcd-key", "--etcd-user",
                           "--etcd-password-file", "--etcd-max-txn-ops", "--mirror-wait"}) {
    command.option_named(name).needs("--into-etcd");
  }
}

void add_other_kubernetes_option(Command& command, undo::Options& options) {
  command.option("--force", options.is_forced, "Accept the backup of another Kubernetes")
      .needs("--backup")
      .needs("--into-etcd");
}

bool needs_cluster(const CommonOptions& common, const undo::Options& options,
                   const std::string& backup) {
  if (!options.is_on || backup.empty()) return true;
  const bool names_cluster = !common.file.empty() || !common.endpoints.empty();
  return options.access.endpoints.empty() && (names_cluster || find_cluster(common).ok());
}

Result<std::shared_ptr<undo::Destination>> open_destination(const Connection& connection,
                                                            const undo::Options& options,
                                                            std::string own_key,
                                                            std::stop_token stop) {
  ASSIGN_OR_RETURN(destination, undo::Destination::open(
                                    {connection.client.get(), connection.configuration, options},
                                    std::move(own_key), std::move(stop)));
  if (!connection.client) say("the target is " + destination->etcd_text());
  return destination;
}

std::string destination_sentence(const undo::Destination& destination) {
  if (!destination.check_writable()) return " This is a mirror, so writing needs --into-etcd.";
  const std::string target = destination.etcd_text();
  return target.empty() ? "" : fmt::format(" The target is {}.", escape(target));
}

std::string old_key_warning(std::size_t count) {
  return fmt::format(
      "{} encrypted, so kube-apiserver needs the key that it had at the time of the backup. "
      "Without that key, it cannot list any object of the same kind",
      count == 1 ? "1 object is" : fmt::format("{} objects are", count));
}

}  // namespace paxledger::cli
