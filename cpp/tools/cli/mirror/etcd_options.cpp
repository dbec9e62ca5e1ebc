#include "tools/cli/mirror/etcd_options.hpp"

namespace paxledger::cli {

void add_etcd_options(arguments::Command& command, config::EtcdAccess& access) {
  command.option("--from", access.endpoints, "The members of etcd [those of cluster.yaml]")
      .comma_separated()
      .shown_as("URL");
  command.option("--etcd-cacert", access.cacert, "The authority of etcd's certificates").path();
  command.option("--etcd-cert", access.cert, "A client certificate for etcd").path();
  command.option("--etcd-key", access.key, "The key of that certificate").path();
  command.option("--etcd-user", access.user, "A user of etcd").shown_as("NAME");
  command.option("--etcd-password-file", access.password_file, "The file with that user's password")
      .path();
}

}  // namespace paxledger::cli
