#include "network/config/credentials.hpp"

#include "base/os/replace_file.hpp"
#include "core/kv/user.hpp"
#include "network/net/key_file.hpp"

namespace paxledger::config {

std::string user_key_of(const Configuration& credentials) {
  const auto keys = net::key_pair_of(credentials.secret_key);
  return keys ? std::string(kv::kUserPrefix) + keys->public_key : std::string();
}

Result<void> move_credentials(const Configuration& credentials, const Configuration& cluster) {
  // The user may have put the nearest node first.
  Configuration ordered = cluster;
  ordered.written_order = credentials.written_order;
  std::vector<NodeEntry> nodes;
  for (const std::size_t index : ordered.order_of_nodes()) nodes.push_back(cluster.nodes[index]);
  ordered.nodes = std::move(nodes);
  const std::string text =
      "# The secret key of a user: nobody else may read this file.\nsecret: \"" +
      credentials.secret_key + "\"\n" + ordered.nodes_text();
  return os::replace_file(credentials.file, text, {.is_private = true});
}

}  // namespace paxledger::config
