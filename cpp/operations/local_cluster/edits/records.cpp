#include "operations/local_cluster/edits/records.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>

#include "base/bytes.hpp"
#include "base/os/replace_file.hpp"
#include "network/config/counted_nodes.hpp"
#include "network/config/quantities.hpp"
#include "operations/local_cluster/supervision/supervision.hpp"

namespace paxledger::local_cluster {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kNodePrefix = "node-";

std::string process_line(const fs::path& pid_file, pid_t pid) {
  const auto process = read_pid_file(pid_file);
  const auto supervision = read_supervision(pid_file);
  const bool is_supervised = supervision && process && process->pid == pid;
  return fmt::format("# process {}\n", is_supervised ? supervision->first_pid : pid);
}

std::string source_line(const fs::path& file) {
  return fmt::format("# of {}\n", to_hex(file.string()));
}

fs::path node_pid_file(const fs::path& data_dir, NodeId node) {
  return data_dir / fmt::format("{}{}.pid", kNodePrefix, node.value());
}

bool is_record_of(const fs::path& pid_file, pid_t pid) {
  return read_all(record_file(pid_file)).starts_with(process_line(pid_file, pid));
}

bool is_record_for(const fs::path& pid_file, const fs::path& file) {
  return read_all(record_file(pid_file)).find("\n" + source_line(file)) != std::string::npos;
}

bool names_a_user(const config::Configuration& file) {
  return !file.secret_key.empty() && file.has_keys();
}

// The result has `data_dir` and `file` as they are spelled here.
std::optional<config::Configuration> read_record(const fs::path& pid_file, const fs::path& data_dir,
                                                 const fs::path& file) {
  auto recorded = config::read_configuration(record_file(pid_file));
  if (!recorded) return std::nullopt;
  fs::path& credentials = recorded->etcd.credentials;
  if (credentials == recorded->data_dir / "etcd.credentials") {
    credentials = data_dir / credentials.filename();
  }
  recorded->file = file;
  recorded->data_dir = data_dir;
  recorded->warnings.clear();
  return std::move(*recorded);
}

// Returns the record of the node that has run longest.
std::optional<config::Configuration> read_oldest_record(const fs::path& data_dir,
                                                        const fs::path& file) {
  std::optional<Process> oldest;
  fs::path its_pid_file;
  for (const NodeId node : started_nodes(data_dir)) {
    const auto process = read_pid_file(node_pid_file(data_dir, node));
    if (!process || (oldest && oldest->start_time <= process->start_time)) continue;
    oldest = process;
    its_pid_file = node_pid_file(data_dir, node);
  }
  if (!oldest || !is_record_of(its_pid_file, oldest->pid)) return std::nullopt;
  return read_record(its_pid_file, data_dir, file);
}

// Returns a data folder in which a node runs that was started for this cluster.yaml.
std::optional<fs::path> find_data_dir_in_use(const fs::path& file) {
  for (const auto& [process, pid_file] : find_spawned()) {
    if (!pid_file.filename().string().starts_with(kNodePrefix)) continue;
    const bool is_of_file = process.option("--config") == file.string() ||
                            (is_record_of(pid_file, process.pid) && is_record_for(pid_file, file));
    if (is_of_file && !started_nodes(pid_file.parent_path()).empty()) return pid_file.parent_path();
  }
  return std::nullopt;
}

// Does the same for the folders beside the file, by their records alone. So it also finds nodes
// that find_spawned() cannot see: those of another user, or in another mount namespace.
std::optional<fs::path> find_data_dir_beside(const fs::path& file) {
  std::error_code error;
  for (fs::directory_iterator entry(file.parent_path(), error), end; entry != end;
       entry.increment(error)) {
    const auto runs_for_file = [&](NodeId node) {
      return is_record_for(node_pid_file(entry->path(), node), file);
    };
    if (std::ranges::any_of(started_nodes(entry->path()), runs_for_file)) return entry->path();
  }
  return std::nullopt;
}

// Without a record, only the folder is known to differ, with what `nodes: N` has chosen there.
config::Configuration in_data_dir(config::Configuration file, const fs::path& data_dir) {
  const auto drawn = config::read_local_choices(file);
  file.data_dir = data_dir;
  const auto chosen = config::read_local_choices(file);
  if (!drawn || !chosen) return file;
  file.nodes = file.written_nodes = chosen->nodes(file.nodes.size());
  const std::string& name = file.cluster == drawn->cluster ? chosen->cluster : file.cluster;
  auto named = config::with_settings(file, {{"cluster", '"' + name + '"'}});
  return named ? *named : file;
}

}  // namespace

fs::path record_file(fs::path pid_file) {
  return pid_file.replace_extension(".settings");
}

std::optional<NodeId> node_of(const fs::path& pid_file) {
  const std::string name = pid_file.stem();
  if (!name.starts_with(kNodePrefix)) return std::nullopt;
  const auto id = config::parse_decimal<std::uint32_t>(name.substr(kNodePrefix.size()));
  return id ? std::optional(NodeId(*id)) : std::nullopt;
}

Result<void> write_record(const fs::path& pid_file, const config::Configuration& configuration,
                          pid_t pid) {
  return os::replace_file(record_file(pid_file),
                          process_line(pid_file, pid) + source_line(configuration.file) +
                              config::to_yaml(configuration),
                          {.sync = os::Sync::nothing});
}

std::optional<config::Keys> changes_since_start(const fs::path& pid_file, pid_t pid,
                                                const config::Configuration& configuration) {
  if (!is_record_of(pid_file, pid)) return std::nullopt;
  const auto recorded = read_record(pid_file, configuration.data_dir, configuration.file);
  if (!recorded) return std::nullopt;
  return config::changed_keys(*recorded, configuration);
}

std::vector<NodeId> started_nodes(const fs::path& data_dir) {
  std::vector<NodeId> nodes;
  for (const fs::path& file : find_pid_files(data_dir, kNodePrefix)) {
    const auto node = node_of(file);
    const auto process = read_pid_file(file);
    const bool runs = process && process->state() != ProcessState::stopped;
    if (node && (runs || has_supervisor(file))) nodes.push_back(*node);
  }
  return nodes;
}

std::optional<config::Configuration> running_configuration(const config::Configuration& file) {
  std::optional<config::Configuration> running;
  if (!started_nodes(file.data_dir).empty()) {
    running = read_oldest_record(file.data_dir, file.file);
  } else if (const auto data_dir = find_data_dir_in_use(file.file)) {
    running = read_oldest_record(*data_dir, file.file).value_or(in_data_dir(file, *data_dir));
  }
  if (!running || !names_a_user(file)) return running;
  // Credentials may lie in the folder of another cluster.
  if (running->cluster != file.cluster) return std::nullopt;
  running->secret_key = file.secret_key;
  return running;
}

std::optional<config::Configuration> running_configuration_of(const fs::path& file) {
  std::error_code missing;
  const fs::path resolved = fs::canonical(file, missing);
  if (missing) return std::nullopt;
  auto data_dir = find_data_dir_in_use(resolved);
  if (!data_dir) data_dir = find_data_dir_beside(resolved);
  if (!data_dir) return std::nullopt;
  return read_oldest_record(*data_dir, resolved);
}

bool was_started_for(const config::Configuration& file, NodeId node) {
  const fs::path pid_file = node_pid_file(file.data_dir, node);
  if (is_record_for(pid_file, file.file)) return true;
  const auto process = read_pid_file(pid_file);
  return process && process->option("--config") == file.file.string();
}

std::optional<fs::path> earlier_data_dir(const config::Configuration& file) {
  for (const fs::path& parent : std::set{file.file.parent_path(), file.data_dir.parent_path()}) {
    std::error_code error;
    for (fs::directory_iterator entry(parent, error), end; entry != end; entry.increment(error)) {
      std::error_code unknown;
      const auto has_run_there = [&](NodeId node) {
        fs::path pid_file = node_pid_file(entry->path(), node);
        return is_record_for(pid_file, file.file) &&
               fs::is_directory(pid_file.replace_extension(), unknown);
      };
      if (!entry->is_directory(unknown) || fs::equivalent(*entry, file.data_dir, unknown)) continue;
      if (std::ranges::any_of(file.node_ids(), has_run_there)) return entry->path();
    }
  }
  return std::nullopt;
}

std::optional<config::Configuration> last_configuration(const config::Configuration& file,
                                                        NodeId node) {
  auto recorded = read_record(node_pid_file(file.data_dir, node), file.data_dir, file.file);
  if (recorded && recorded->cluster != file.cluster) return std::nullopt;
  return recorded;
}

bool matches_its_file(const config::Configuration& configuration) {
  const auto file = config::read_configuration(configuration.file);
  std::error_code unknown;
  return file && config::changed_keys(*file, configuration).empty() &&
         (file->data_dir == configuration.data_dir ||
          fs::equivalent(file->data_dir, configuration.data_dir, unknown));
}

fs::path file_for_clients(const config::Configuration& configuration) {
  if (names_a_user(configuration) || matches_its_file(configuration)) return configuration.file;
  for (const NodeId node : configuration.node_ids()) {
    const auto recorded = last_configuration(configuration, node);
    if (recorded && config::changed_keys(*recorded, configuration).empty()) {
      return record_file(node_pid_file(configuration.data_dir, node));
    }
  }
  return configuration.file;
}

}  // namespace paxledger::local_cluster
