#include "tools/cli/cluster/front_access.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <filesystem>

#include "base/try.hpp"
#include "network/config/etcd_auth_file.hpp"
#include "network/net/sockets/curve.hpp"
#include "operations/local_cluster/companions/etcd_front.hpp"
#include "tools/cli/membership/owners.hpp"

namespace paxledger::cli {
namespace {

// Returns an empty key in an unsecured cluster.
Result<std::string> public_key_of_fronts(const config::Configuration& configuration) {
  if (!configuration.has_keys()) return std::string();
  ASSIGN_OR_RETURN(credentials, config::read_configuration(configuration.etcd.credentials));
  ASSIGN_OR_RETURN(keys, net::key_pair_of(credentials.secret_key));
  return keys.public_key;
}

Result<FrontAccess> connect_and_read_front_access(const config::Configuration& configuration) {
  ASSIGN_OR_RETURN(connection, connect({.file = configuration.file}));
  return read_front_access(connection);
}

void warn_of_etcd_variables() {
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string_view variable = *each;
    if (!variable.starts_with("ETCD_")) continue;
    say(fmt::format(
        "warning: the fronts of cluster.yaml IGNORE {}; use `etcd.options` in that file",
        printable(variable.substr(0, variable.find('=')))));
  }
}

}  // namespace

Result<FrontAccess> read_front_access(const Connection& connection) {
  const config::Configuration& configuration = *connection.configuration;
  ASSIGN_OR_RETURN(key, public_key_of_fronts(configuration));
  ASSIGN_OR_RETURN(owners, Owners::read(connection));
  const Owner owner = owners.find(key);
  if (owner.is_removed) {
    return FrontAccess{true, "The etcd fronts serve NOBODY, because their user was removed"};
  }
  if (owner.authentication != Authentication::off) {
    return FrontAccess{owner.authentication == Authentication::locked, owner.text()};
  }
  const bool requires_authentication =
      std::ranges::any_of(configuration.etcd.options, [](const std::string& option) {
        return option == "--require-auth" || option == "--require-auth=true";
      });
  if (requires_authentication) {
    return FrontAccess{true,
                       "The etcd fronts serve NOBODY, because they have --require-auth and "
                       "authentication is off; see docs/guide/security.md"};
  }
  std::error_code unknown;
  if (const auto record = config::etcd_auth_file_of(configuration.file);
      std::filesystem::exists(record, unknown)) {
    return FrontAccess{true, fmt::format("The etcd fronts serve NOBODY, because they have served "
                                         "with authentication, which is off now. To serve without "
                                         "passwords, delete {} and run `paxledger restart`",
                                         printable(record.string(), PATH_MAX))};
  }
  return FrontAccess{false, "The etcd fronts have authentication OFF: clients need no password"};
}

std::string report_front_access(const config::Configuration& configuration) {
  if (local_cluster::front_states(configuration).empty()) return {};
  warn_of_etcd_variables();
  const auto access = connect_and_read_front_access(configuration);
  if (access) return "\n" + access->text;
  say(fmt::format("warning: cannot tell whom etcd fronts let in: {}; run `paxledger user accounts`",
                  access.error().message));
  return {};
}

}  // namespace paxledger::cli
