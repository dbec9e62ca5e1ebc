#include "client/membership/client_options.hpp"

#include <utility>

#include "base/try.hpp"
#include "client/membership/node_list.hpp"
#include "network/config/copied_folder.hpp"

namespace paxledger::membership {

Result<client::Options> client_options(const config::Configuration& configuration) {
  RETURN_IF_ERROR(config::check_not_served_from_elsewhere(configuration));
  client::Options options = options_to_reach(configuration);
  if (!configuration.has_keys()) return options;
  options.secret_key = configuration.secret_key;
  for (const config::NodeEntry& entry : configuration.nodes) {
    if (!options.secret_key.empty()) continue;
    if (auto key = configuration.read_secret_key(entry.id)) options.secret_key = std::move(*key);
  }
  if (!options.secret_key.empty()) return options;
  for (const NodeId node : configuration.nodes_here()) {
    return configuration.read_secret_key(node).error();
  }
  return Error{
      ErrorCode::configuration,
      "this cluster serves known users only, and " + configuration.file.string() +
          " has no secret key; use the credentials that `paxledger user add` printed, or a machine "
          "of the cluster"};
}

}  // namespace paxledger::membership
