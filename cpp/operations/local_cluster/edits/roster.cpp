#include "operations/local_cluster/edits/roster.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <string>

#include "base/os/replace_file.hpp"
#include "network/config/counted_nodes.hpp"
#include "network/config/settings.hpp"
#include "operations/local_cluster/process.hpp"
#include "operations/local_cluster/start_plan.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr std::string_view kOwedLine = "# awaiting a vote:";
constexpr std::size_t kCountedNodesMax = 9;

struct StoredRoster {
  std::vector<config::NodeEntry> nodes;
  std::set<NodeId> owed;
};

std::filesystem::path roster_file(const config::Configuration& configuration) {
  return configuration.data_dir / "roster";
}

bool has_own_data(const config::Configuration& file, NodeId node) {
  const auto identity = read_identity(file, node);
  return identity && identity->cluster == file.cluster_id;
}

// Returns nothing if the roster is missing, or is left from a cluster that is gone.
std::optional<StoredRoster> read_stored_roster(const config::Configuration& file) {
  const std::string text = read_all(roster_file(file));
  if (!text.starts_with(kOwedLine)) return std::nullopt;
  auto listed = config::parse_configuration(text, roster_file(file));
  if (!listed || listed->cluster != file.cluster) return std::nullopt;
  const auto has_data = [&](NodeId node) { return has_own_data(file, node); };
  if (std::ranges::none_of(listed->node_ids(), has_data)) return std::nullopt;
  StoredRoster stored{std::move(listed->nodes), {}};
  std::istringstream ids(text.substr(kOwedLine.size(), text.find('\n') - kOwedLine.size()));
  for (std::uint32_t id = 0; ids >> id;) stored.owed.emplace(id);
  return stored;
}

// A node counts as new only if it is no founder, and has left no trace. In doubt it is not, because
// it may be one that somebody has removed from the voters.
StoredRoster guess_roster(const config::Configuration& file) {
  StoredRoster guessed{file.written_nodes, {}};
  if (const auto choices = config::read_local_choices(file); choices) {
    for (const config::NodeEntry& node : choices->nodes(kCountedNodesMax)) {
      if (file.find(node.id) == nullptr && has_own_data(file, node.id))
        guessed.nodes.push_back(node);
    }
  }
  std::set<NodeId> founders;
  for (const config::NodeEntry& node : guessed.nodes) {
    const auto identity = read_identity(file, node.id);
    if (identity) founders.insert(identity->founders.begin(), identity->founders.end());
  }
  std::erase_if(guessed.nodes, [&](const config::NodeEntry& node) {
    const std::string directory = file.node_directory(node.id);
    std::error_code unknown;
    return !founders.empty() && !founders.contains(node.id) &&
           !std::filesystem::exists(directory, unknown) &&
           !std::filesystem::exists(directory + ".log", unknown);
  });
  return guessed;
}

bool decides_on_nodes(const config::Configuration& file) {
  if (file.is_incomplete() || file.nodes_here().size() < file.nodes.size()) return false;
  if (file.has_keys() && file.nodes_version > 0) return false;
  return std::ranges::none_of(file.node_ids(), [&](NodeId node) {
    return read_identity(file, node) && !has_own_data(file, node);
  });
}

}  // namespace

std::vector<NodeId> Roster::leaving_ids() const {
  std::vector<NodeId> ids;
  ids.reserve(leaving.size());
  for (const config::NodeEntry& node : leaving) ids.push_back(node.id);
  return ids;
}

std::vector<NodeId> Roster::joining() const {
  std::vector<NodeId> ids(owed.begin(), owed.end());
  std::erase_if(ids, [this](NodeId node) { return config::find_node(leaving, node) != nullptr; });
  return ids;
}

std::optional<Roster> read_roster(const config::Configuration& file) {
  if (!decides_on_nodes(file)) return std::nullopt;
  auto stored = read_stored_roster(file);
  if (!stored) stored = guess_roster(file);
  Roster roster{{}, stored->owed};
  for (const NodeId node : file.node_ids()) {
    if (config::find_node(stored->nodes, node) == nullptr) roster.owed.insert(node);
  }
  for (const config::NodeEntry& node : stored->nodes) {
    if (file.find(node.id) != nullptr) continue;
    std::error_code unknown;
    const bool has_moved_away =
        !node.key.empty() && !std::filesystem::exists(file.secret_key_file(node.id), unknown);
    if (has_moved_away) return std::nullopt;
    roster.leaving.push_back(node);
  }
  return roster;
}

Result<void> write_roster(const config::Configuration& cluster, const Roster& roster) {
  config::Configuration listed;
  listed.cluster = cluster.cluster;
  listed.written_nodes = cluster.written_nodes;
  for (const config::NodeEntry& node : roster.leaving) {
    if (cluster.find(node.id) == nullptr) listed.written_nodes.push_back(node);
  }
  std::string text(kOwedLine);
  for (const NodeId node : roster.owed) text += " " + std::to_string(node.value());
  text += "\n" + config::to_yaml(listed);
  if (read_all(roster_file(cluster)) == text) return {};
  return os::replace_file(roster_file(cluster), text);
}

}  // namespace paxledger::local_cluster
