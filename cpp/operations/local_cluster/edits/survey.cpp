#include "operations/local_cluster/edits/survey.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "base/os/open_files.hpp"
#include "disk/storage/directory.hpp"
#include "network/net/sockets/curve.hpp"
#include "network/net/sockets/local_guard.hpp"
#include "operations/local_cluster/companions/companions.hpp"
#include "operations/local_cluster/companions/zeromq_journal.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/process.hpp"
#include "operations/local_cluster/start_plan.hpp"

namespace paxledger::local_cluster {
namespace {

using config::Configuration;
using config::Keys;

constexpr const char* kNameAdvice = "`cluster` cannot be changed, so set it back";

std::string file_name(const Configuration& configuration) {
  return configuration.file.filename().string();
}

Keys common_keys(Keys keys, const Keys& wanted) {
  std::erase_if(keys, [&](const std::string& key) { return !wanted.contains(key); });
  return keys;
}

bool is_in_section(const std::string& key, const std::vector<std::string>& sections) {
  return std::ranges::any_of(sections, [&](const std::string& section) {
    return key == section || key.starts_with(section + ".");
  });
}

bool is_newer(const std::filesystem::path& file, const std::filesystem::path& than) {
  std::error_code missing;
  const auto other = std::filesystem::last_write_time(than, missing);
  return !missing && std::filesystem::last_write_time(file, missing) > other;
}

// Returns the configuration from before the edit, as far as it is known.
std::optional<Configuration> earlier_configuration(const Configuration& file,
                                                   const std::optional<Roster>& roster) {
  std::vector<NodeId> nodes = roster ? roster->leaving_ids() : std::vector<NodeId>();
  std::ranges::copy(file.nodes_here(), std::back_inserter(nodes));
  for (const NodeId node : nodes) {
    if (auto last = last_configuration(file, node)) return last;
  }
  return std::nullopt;
}

std::vector<std::string> remarks_on(const Configuration& file,
                                    const std::optional<Configuration>& earlier) {
  std::vector<std::string> remarks;
  for (const NodeId node : file.nodes_here()) {
    const auto identity = read_identity(file, node);
    if (identity && identity->cluster != file.cluster_id) {
      return {fmt::format("{} has data of the cluster \"{}\". {}, or move that folder away",
                          file.node_directory(node).string(), identity->cluster_name, kNameAdvice)};
    }
  }
  if (!earlier) return remarks;
  const Keys changed = config::changed_keys(*earlier, file);
  if (changed.contains("mirror.since") && earlier->mirror && file.mirror) {
    remarks.emplace_back(
        "`mirror.since` counts only for the first copy. To begin elsewhere, start a mirror in an "
        "empty folder");
  }
  if (std::string advice = journal_left_behind(*earlier, file); !advice.empty()) {
    remarks.push_back(std::move(advice));
  }
  if (changed.contains("nodes_version") && !file.has_keys()) {
    remarks.emplace_back("`nodes_version` counts only in a secured cluster; remove it");
  }
  return remarks;
}

// An edit that only follows the replicated list is harmless.
std::string find_futile_edit(const Configuration& file, const Configuration& earlier) {
  const Keys members = common_keys(config::changed_keys(earlier, file), {"nodes", "nodes.key"});
  const auto is_same = [](const config::NodeEntry& written, const config::NodeEntry& listed) {
    return written.id == listed.id && written.key == listed.key;
  };
  if (members.empty() || file.written_version >= file.nodes_version ||
      std::ranges::equal(file.written_nodes, file.nodes, is_same)) {
    return {};
  }
  return fmt::format(
      "the edit of {} has no effect, because this cluster replicates its list of nodes. Set it "
      "back, and use `paxledger member add`, `remove` or `renew-key`",
      key_list(members));
}

// Returns why the nodes could not start with their new keys, or an empty text.
std::string check_new_keys(const Configuration& file) {
  for (const config::NodeEntry& node : file.nodes) {
    if (node.key.empty()) continue;
    const auto secret = file.read_secret_key(node.id);
    const auto pair = secret ? net::key_pair_of(*secret) : secret.error();
    if (pair && pair->public_key == node.key) continue;
    return fmt::format(
        "`nodes.key` of {} needs its secret key in {}. Set it back, and see `paxledger keygen` and "
        "`paxledger member renew-key`",
        names({node.id}), file.secret_key_file(node.id).string());
  }
  return {};
}

// Does the same for their new addresses.
std::string check_new_ports(const Configuration& running, const Configuration& file) {
  std::vector<Process> own;
  for (const auto& pid_file : find_pid_files(file.data_dir, "")) {
    if (const auto process = read_pid_file(pid_file)) own.push_back(*process);
  }
  const auto is_taken = [&](std::uint16_t port) {
    return !os::listening_sockets(::getpid(), port).empty() &&
           std::ranges::none_of(own, [port](const Process& each) { return each.listens_on(port); });
  };
  for (const NodeId id : file.nodes_here()) {
    const config::NodeEntry* const old = find_node(running.written_nodes, id);
    const config::NodeEntry* const node = find_node(file.written_nodes, id);
    if (old == nullptr || node == nullptr) continue;
    for (const auto& [key, address] : {std::pair("peer", &config::NodeEntry::peer),
                                       std::pair("client", &config::NodeEntry::client),
                                       std::pair("http", &config::NodeEntry::http)}) {
      const std::uint16_t port = (node->*address).port;
      if (port == (old->*address).port || !is_taken(port)) continue;
      return fmt::format("the port {} of `nodes.{}` is in use; choose another one", port, key);
    }
  }
  return {};
}

// Does the same for their new `local_users`.
std::string check_new_local_users(const Configuration& running, const Configuration& file) {
  if (running.local_users.words() == file.local_users.words()) return {};
  const auto guard = net::LocalGuard::open(file.local_users, net::LocalGuard::Setting::file);
  return guard ? std::string() : guard.error().message;
}

// Returns the changed keys with which restarted nodes could not reach the others.
Keys keys_for_all(const Configuration& running, const Configuration& file) {
  const Keys changed = config::changed_keys(running, file);
  if (!running.has_keys() || !file.has_keys()) {
    return common_keys(changed, {"nodes.peer", "nodes.client", "nodes.http", "nodes.key"});
  }
  // Secured nodes tell each other their new addresses, and other machines are out of reach.
  const bool is_whole = file.nodes_version == 0 && file.nodes_here().size() == file.nodes.size();
  return is_whole ? common_keys(changed, {"nodes.key"}) : Keys();
}

Survey blocked(Configuration earlier, const std::string& reason) {
  Survey survey;
  survey.obstacle = fmt::format("{} is not applied: {}", file_name(earlier), reason);
  survey.configuration = std::move(earlier);
  return survey;
}

Survey blocked_by_data_dir(const Configuration& running, const Configuration& file) {
  return blocked(running,
                 fmt::format("`data_dir` was changed while the nodes run in {}. Set it back; or "
                             "stop the nodes, move that folder to {}, and start them",
                             running.data_dir.string(), file.data_dir.string()));
}

bool run_for(const Configuration& file) {
  return std::ranges::all_of(started_nodes(file.data_dir),
                             [&](NodeId node) { return was_started_for(file, node); });
}

}  // namespace

std::vector<NodeId> Survey::leaving() const {
  return roster ? roster->leaving_ids() : std::vector<NodeId>();
}

Result<Survey> survey_edits(const Configuration& file) {
  const auto running = file.is_incomplete() ? std::nullopt : running_configuration(file);
  if (running && running->data_dir != file.data_dir) return blocked_by_data_dir(*running, file);
  // The credentials of a user lack the settings of the nodes, which is no edit.
  if (running && !running->secret_key.empty() && !run_for(file)) {
    return Survey{.configuration = *running};
  }
  if (running && running->cluster != file.cluster) {
    return Error{ErrorCode::bad_request,
                 fmt::format("the nodes in {} belong to the cluster \"{}\", but {} describes "
                             "\"{}\". {}",
                             file.data_dir.string(), running->cluster, file.file.string(),
                             file.cluster, kNameAdvice)};
  }
  Survey survey;
  survey.configuration = file;
  survey.roster = read_roster(file);
  const auto earlier = running ? running : earlier_configuration(file, survey.roster);
  survey.remarks = remarks_on(file, earlier);
  if (earlier) survey.futile_edit = find_futile_edit(file, *earlier);
  if (!survey.leaving().empty()) {
    auto all = config::with_nodes(file, survey.roster->leaving);
    if (!all) {
      return blocked(earlier.value_or(file),
                     fmt::format("{} must run beside the new `nodes` in order to leave, and that "
                                 "fails ({}). Take one step at a time: first remove, then add. "
                                 "`nodes.id` cannot be changed",
                                 names(survey.leaving()), all.error().message));
    }
    survey.configuration = std::move(*all);
  }
  if (!running) return survey;
  survey.needs_stop = keys_for_all(*running, file);
  std::string reason = check_new_ports(*running, file);
  if (reason.empty() && survey.needs_stop.contains("nodes.key")) reason = check_new_keys(file);
  if (reason.empty()) reason = check_new_local_users(*running, file);
  if (!reason.empty()) return blocked(*running, reason);
  if (survey.needs_stop.empty()) return survey;
  survey.configuration = *running;
  survey.roster.reset();
  return survey;
}

ClusterInUse find_cluster_in_use(const Configuration& file) {
  if (!file.secret_key.empty() || file.is_incomplete()) return {file};
  const auto running = running_configuration(file);
  if (running && running->data_dir != file.data_dir) {
    return {*running, blocked_by_data_dir(*running, file).obstacle};
  }
  // Secured nodes can move while they run, and then their records are behind.
  if (running && !running->has_keys() && running->cluster == file.cluster && run_for(file)) {
    const Survey survey{.configuration = *running, .needs_stop = keys_for_all(*running, file)};
    if (!survey.needs_stop.empty()) return {*running, stop_warning(survey)};
  }
  const auto roster = read_roster(file);
  const auto was_in_file = [&](NodeId node) { return was_started_for(file, node); };
  if (!roster || std::ranges::none_of(roster->leaving_ids(), was_in_file)) return {file};
  const auto all = config::with_nodes(file, roster->leaving);
  return {all ? *all : running.value_or(file)};
}

Outdated find_outdated(const Configuration& configuration, const std::vector<NodeId>& foreign) {
  Outdated outdated;
  const auto is_outdated = [&](const std::filesystem::path& pid_file, const auto& is_relevant) {
    const auto process = read_pid_file(pid_file);
    if (!process || process->state() == ProcessState::stopped || process->stopping) return false;
    auto keys = changes_since_start(pid_file, process->pid, configuration);
    if (!keys) return is_newer(configuration.file, pid_file);
    std::erase_if(*keys, std::not_fn(is_relevant));
    outdated.keys.insert(keys->begin(), keys->end());
    return !keys->empty();
  };
  const auto is_for_nodes = [](const std::string& key) {
    return !is_in_section(key, {"etcd", "nodes.etcd", "zeromq", "zeromq_http", "zeromq_journal"});
  };
  for (const NodeId node : configuration.nodes_here()) {
    const storage::DirectoryPaths paths{configuration.node_directory(node).string()};
    // A node writes its lock file when it starts.
    if (std::ranges::count(foreign, node) > 0 ? is_newer(configuration.file, paths.lock())
                                              : is_outdated(paths.root + ".pid", is_for_nodes)) {
      outdated.nodes.push_back(node);
    }
  }
  for (const CompanionKind& kind : companion_kinds()) {
    const auto is_for_kind = [&](const std::string& key) { return is_in_section(key, kind.keys); };
    bool is_any_outdated = false;
    for (const auto& file : find_pid_files(configuration.data_dir, kind.prefix)) {
      is_any_outdated |= is_outdated(file, is_for_kind);
    }
    if (is_any_outdated) outdated.companions.push_back(kind.label);
  }
  return outdated;
}

std::string Outdated::text(const Configuration& configuration) const {
  std::vector<std::string> who = companions;
  if (!nodes.empty()) who.insert(who.begin(), names(nodes));
  return fmt::format("{} was changed since the start of {}{}", file_name(configuration),
                     fmt::join(who, " and "),
                     keys.empty() ? "" : ", so the new " + key_list(keys) + " cannot count yet");
}

std::vector<std::string> unapplied_edits(const Configuration& file) {
  const auto survey = survey_edits(file);
  if (!survey) return {survey.error().message};
  if (!survey->obstacle.empty()) return {survey->obstacle};
  if (!survey->needs_stop.empty()) return {stop_warning(*survey)};
  std::vector<std::string> warnings = survey->remarks;
  if (!survey->futile_edit.empty()) warnings.push_back(survey->futile_edit);
  if (const Outdated outdated = find_outdated(survey->configuration); !outdated.keys.empty()) {
    warnings.push_back(outdated.text(file) + "; `paxledger restart` applies it");
  }
  if (!survey->leaving().empty()) warnings.push_back(leaving_warning(file, survey->leaving()));
  return warnings;
}

std::string key_list(const Keys& keys) {
  return fmt::format("`{}`", fmt::join(keys, "`, `"));
}

std::string stop_warning(const Survey& survey) {
  return fmt::format(
      "{} is not applied yet: all nodes must stop for the new {}; `paxledger restart` does that",
      file_name(survey.configuration), key_list(survey.needs_stop));
}

std::string leaving_warning(const Configuration& configuration,
                            const std::vector<NodeId>& leaving) {
  return fmt::format(
      "`nodes` in {} lacks {}, which the cluster still has; `paxledger restart` removes {} from "
      "the voters, and keeps the data",
      file_name(configuration), names(leaving), leaving.size() == 1 ? "it" : "them");
}

}  // namespace paxledger::local_cluster
