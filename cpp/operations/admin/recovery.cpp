#include "operations/admin/recovery.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

#include "base/try.hpp"
#include "core/kv/commands/front_lock.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/user.hpp"
#include "network/config/credentials.hpp"
#include "operations/backup/restore/new_cluster.hpp"
#include "operations/backup/restore/stored_state.hpp"

namespace paxledger::admin {
namespace {

void warn_of_damage(const std::vector<Survivor>& survivors, const backup::StoredState& stored,
                    const backup::Observer& observer) {
  std::vector<std::string> warnings = stored.warnings;
  for (const Survivor& each : survivors) {
    warnings.insert(warnings.end(), each.warnings.begin(), each.warnings.end());
    if (each.is_here || !each.repairs) continue;
    warnings.push_back(fmt::format(
        "the files of node {} may have more than it reports; compare with `paxledger recover` on "
        "its machine",
        each.node.value()));
  }
  for (const std::string& text : warnings) observer.note("warning: " + text);
}

// Says where the state comes from, where it ends, and what is known to be lost.
std::string describe_recovered(const std::vector<NodeId>& nodes,
                               const backup::StoredState& stored) {
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const NodeId node : nodes) names.push_back(fmt::format("node {}", node.value()));
  const Height height = stored.state.height();
  std::string text = fmt::format("{}, up to block {} and revision {}", fmt::join(names, " and "),
                                 height.value(), stored.state.store().revision().value());
  if (stored.known_through > height) {
    text += fmt::format(
        ". No file here has a usable block {0}, so AT LEAST THE BLOCKS {0} TO {1} ARE LOST",
        height.next().value(), stored.known_through.value());
  }
  return text;
}

// Two kinds of users stay: that of the fronts which start with the new cluster, and the owners of
// accounts, whose fronts would be locked with new credentials.
bool is_kept_user(const kv::Tree& tree, std::string_view key, std::string_view front_user) {
  if (!key.starts_with(kv::kUserPrefix)) return false;
  const std::string_view owner = key.substr(kv::kUserPrefix.size());
  return key == front_user ||
         (kv::user_of_front(tree, owner).is_confined() && tree.find(kv::fronts_key(owner)));
}

Result<void> copy_keys(const kv::Tree& tree, std::string_view front_user,
                       const backup::EarlierData::Put& put, std::size_t& keys,
                       std::size_t& leased_keys) {
  auto cursor = tree.seek("");
  while (const auto entry = cursor.next()) {
    if (backup::is_front_entry(*entry) || is_kept_user(tree, entry->key, front_user)) {
      RETURN_IF_ERROR(put(*entry, std::nullopt));
    }
    if (kv::is_system_key(entry->key)) continue;
    const auto lease =
        entry->lease == kNoLease ? std::nullopt : kv::Leases::find(tree, entry->lease);
    if (backup::is_left_out(*entry, lease)) {
      ++leased_keys;
      continue;
    }
    RETURN_IF_ERROR(put(*entry, lease));
    ++keys;
  }
  return {};
}

// Returns a source that reads the folders of these nodes, either in their place or below `parent`.
backup::EarlierMessages::Source blocks_of(const config::Configuration& old,
                                          const std::vector<NodeId>& nodes,
                                          const std::optional<std::filesystem::path>& parent) {
  std::vector<std::string> directories;
  directories.reserve(nodes.size());
  for (const NodeId node : nodes) {
    const std::filesystem::path own = old.node_directory(node);
    directories.push_back(parent ? *parent / own.filename() : own);
  }
  return [directories, cluster = old.cluster_id](backup::MessageSearch& search) {
    return backup::search_stored_blocks(directories, cluster, search);
  };
}

Result<backup::EarlierMessages> find_messages(const config::Configuration& old,
                                              const std::vector<NodeId>& nodes,
                                              const kv::Tree& tree, bool accepts_loss) {
  ASSIGN_OR_RETURN(messages,
                   backup::EarlierMessages::search(tree, blocks_of(old, nodes, std::nullopt)));
  if (!accepts_loss) RETURN_IF_ERROR(messages.check_complete("this machine"));
  // The folders move before the messages are written.
  messages.source = blocks_of(old, nodes, old_data_folder(old));
  return messages;
}

}  // namespace

Result<Recovered> recover(local_cluster::LocalCluster& cluster, const Connect& connect,
                          const RecoveryChoice& choice, const backup::Observer& observer) {
  const config::Configuration& old = cluster.configuration();
  ASSIGN_OR_RETURN(survivors, rule_out_majority(connect, cluster));
  std::vector<NodeId> nodes;
  for (const Survivor& each : survivors) {
    if (each.is_here) nodes.push_back(each.node);
  }
  ASSIGN_OR_RETURN(stored, backup::read_newest_state(old, nodes));
  warn_of_damage(survivors, stored, observer);
  RETURN_IF_ERROR(rule_out_newer_state(survivors, stored.state.height()));

  const kv::Tree& tree = stored.state.store().tree();
  observer.progress("looking for the messages");
  ASSIGN_OR_RETURN(messages, find_messages(old, nodes, tree, choice.accepts_loss));
  backup::EarlierData data{.revision = stored.state.store().revision(),
                           .origin = kv::Origin::of(tree),
                           .time = stored.state.store().time(),
                           .lower_revisions = choice.lower_revisions,
                           .is_in_place = true,
                           .accepts_loss = choice.accepts_loss,
                           .messages = std::move(messages)};
  RETURN_IF_ERROR(backup::check_can_create(old, data));
  const std::string source = describe_recovered(nodes, stored);
  if (!choice.confirmed) {
    return Error{ErrorCode::configuration,
                 fmt::format("this gives up the cluster, and makes a new one with the data of {}. "
                             "THE LAST ACKNOWLEDGED WRITES MAY BE LOST. If a majority of the nodes "
                             "can be started again, do that. If not, add --yes",
                             source)};
  }
  if (cluster.is_running()) {
    // Reading takes time, in which a majority may have returned and taken writes.
    ASSIGN_OR_RETURN(latest, find_survivors(connect));
    RETURN_IF_ERROR(rule_out_newer_state(latest, stored.state.height()));
    // The user has confirmed that the last writes may be lost.
    RETURN_IF_ERROR(cluster.down(local_cluster::DataLoss::accept));
  }
  Recovered made{
      .source = source, .height = stored.state.height(), .messages = data.messages.census};
  if (stored.known_through > made.height) made.lost_through = stored.known_through;
  data.copy = [&](const auto& put) {
    const auto front = config::read_configuration(old.etcd.credentials);
    return copy_keys(tree, front ? config::user_key_of(*front) : "", put, made.keys,
                     made.leased_keys_left_out);
  };
  ASSIGN_OR_RETURN(name, backup::create_cluster(old, data, observer));
  made.cluster = std::move(name);
  return made;
}

}  // namespace paxledger::admin
