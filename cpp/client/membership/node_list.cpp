#include "client/membership/node_list.hpp"

#include <fstream>
#include <iterator>
#include <set>
#include <utility>

#include "base/os/replace_file.hpp"
#include "base/try.hpp"
#include "core/kv/user.hpp"

namespace paxledger::membership {

client::Options options_to_reach(const config::Configuration& configuration) {
  client::Options options;
  options.cluster = configuration.cluster_id;
  options.cluster_name = configuration.cluster;
  options.order = configuration.order_of_nodes();
  for (const config::NodeEntry& entry : configuration.nodes) {
    options.endpoints.push_back(configuration.client_address(entry.id).tcp());
    if (entry.key.empty()) continue;
    options.server_keys.emplace(options.endpoints.back(), entry.key);
    options.server_keys.emplace(entry.client.tcp(), entry.key);
  }
  return options;
}

Result<std::unique_ptr<client::Client>> connect_with(const config::Configuration& configuration,
                                                     const std::string& secret_key) {
  client::Options options = options_to_reach(configuration);
  options.secret_key = secret_key;
  return client::Client::connect(std::move(options));
}

Result<config::Configuration> change_nodes(client::Client& client, config::Configuration known,
                                           const EditNodes& edit) {
  for (;;) {
    const auto current = client.get(kv::kNodesKey).get();
    if (!current.ok() && current.code != ErrorCode::not_found) return current.error();
    if (current.ok()) {
      ASSIGN_OR_RETURN(newest,
                       config::parse_configuration(current.value.view(), known.nodes_file()));
      known.nodes = std::move(newest.nodes);
      known.nodes_version = newest.nodes_version;
    }
    // An invitation has written them. Without, a machine that joins would found a second cluster.
    if (known.nodes.empty()) return Error{ErrorCode::not_found, "the cluster has no list of nodes"};
    const std::string before = known.nodes_text();
    RETURN_IF_ERROR(edit(known));
    if (current.ok() && known.nodes_text() == before) return known;
    ++known.nodes_version;
    const std::string text = known.nodes_text();
    ASSIGN_OR_RETURN(valid, config::parse_configuration(text, "the new list of nodes"));
    known.nodes = std::move(valid.nodes);  // in order
    const auto written = client.execute(kv::Put{kv::kNodesKey, text, current.revision}).get();
    if (written.ok()) return known;
    if (written.code != ErrorCode::compare_failed) return written.error();
  }
}

Result<config::Configuration> publish_moves(client::Client& client,
                                            const config::Configuration& known, NodeId self) {
  std::set<NodeId> moving;
  for (const config::Move& move : known.book.moves) moving.insert(move.to.id);
  std::vector<std::pair<NodeId, std::future<client::Outcome>>> answers;
  for (std::size_t i = 0; i < known.nodes.size(); ++i) {
    const NodeId node = known.nodes[i].id;
    if (node == self || !moving.contains(node)) continue;
    answers.emplace_back(
        node, client.admin("status", {}, {.deadline = std::chrono::seconds(1), .endpoint = i}));
  }
  for (auto& [node, answer] : answers) {
    if (!answer.get().ok()) moving.erase(node);
  }
  return change_nodes(client, known, [&](config::Configuration& list) -> Result<void> {
    for (config::NodeEntry& node : list.nodes) {
      if (moving.contains(node.id)) node = known.book.moved(node);
    }
    return {};
  });
}

Result<void> store_nodes(const config::Configuration& replicated) {
  const auto file = replicated.nodes_file();
  std::string text;
  std::getline(std::ifstream(file, std::ios::binary), text, '\0');
  const auto stored = config::parse_configuration(text, file);
  if (stored && stored->cluster == replicated.cluster &&
      stored->nodes_version >= replicated.nodes_version) {
    return {};
  }
  return os::replace_file(file, replicated.nodes_text());
}

}  // namespace paxledger::membership
