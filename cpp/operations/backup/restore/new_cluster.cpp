#include "operations/backup/restore/new_cluster.hpp"

#include <algorithm>
#include <chrono>
#include <random>
#include <sstream>

#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/keys/write_pipeline.hpp"
#include "client/membership/client_options.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "etcd/store/settings.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/restore/folder_change.hpp"
#include "operations/backup/restore/topic_restore.hpp"
#include "operations/local_cluster/local_cluster.hpp"

namespace paxledger::backup {
namespace {

constexpr auto kClusterStartTimeout = std::chrono::minutes(5);
constexpr std::size_t kNameStemMax = 64 - 9;  // leaves room for "-" and eight digits

// Returns the text of cluster.yaml with another name.
Result<std::string> renamed_configuration(const std::filesystem::path& file,
                                          const std::string& name) {
  ASSIGN_OR_RETURN(bytes, os::read_whole_file(file));
  std::istringstream in(os::decode_text(bytes));
  std::string text;
  bool found = false;
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("cluster:")) {
      line = "cluster: " + name;
      found = true;
    }
    text += line + "\n";
  }
  // A file with `nodes: 5` need not have a name.
  return found ? text : concat(text, "cluster: ", name, "\n");
}

std::string new_cluster_name(const std::string& old) {
  const std::uint32_t random = std::random_device()();
  std::string suffix;
  append_le(suffix, random);
  return concat(old.substr(0, std::min(old.rfind('-'), kNameStemMax)), "-", to_hex(suffix));
}

// Moves the data of this machine's nodes away, with a copy of what describes them.
Result<void> keep_old_data(const config::Configuration& old, FolderChange& change) {
  const auto folder = old_data_folder(old);
  RETURN_IF_ERROR(change.make_folder(folder));
  for (const auto& file : {old.file, old.nodes_file()}) {
    RETURN_IF_ERROR(change.copy(file, folder / file.filename()));
  }
  for (const NodeId node : old.nodes_here()) {
    const auto directory = old.node_directory(node);
    RETURN_IF_ERROR(change.move(directory, folder / directory.filename()));
  }
  return {};
}

// Writes the list of nodes of the new cluster, which has only those of this machine.
Result<void> describe_cluster(const config::Configuration& old, const std::string& name,
                              FolderChange& change) {
  if (!old.has_keys()) return {};
  config::Configuration next = old;
  next.cluster = name;
  ++next.nodes_version;
  const auto here = old.nodes_here();
  std::erase_if(next.nodes, [&](const config::NodeEntry& node) {
    return std::find(here.begin(), here.end(), node.id) == here.end();
  });
  return change.write(old.nodes_file(), next.nodes_text());
}

// Makes all changes of files that precede the start of the new nodes.
Result<void> prepare_folder(const config::Configuration& old, const std::string& name,
                            const EarlierData& data, FolderChange& change) {
  ASSIGN_OR_RETURN(text, renamed_configuration(old.file, name));
  RETURN_IF_ERROR(change.write(incomplete_file(old), text));
  RETURN_IF_ERROR(change.make_folder(old.data_dir));
  if (data.is_in_place) RETURN_IF_ERROR(keep_old_data(old, change));
  RETURN_IF_ERROR(describe_cluster(old, name, change));
  change.watch(old.data_dir / "control.lock");
  for (const NodeId node : old.nodes_here()) {
    for (const char* suffix : {"", ".log", ".pid", ".never-started", ".signing-key"}) {
      change.watch(old.node_directory(node).string() + suffix);
    }
    if (const auto archive = old.archive_directory(node); !archive.empty()) change.watch(archive);
  }
  return {};
}

// Alarms belong to the old cluster.
Result<void> copy_front_settings(client::WritePipeline& writes, const kv::Entry& entry) {
  auto settings = etcd::Settings::parse(entry.value);
  if (settings) settings->alarms.clear();
  const std::string value = settings ? settings->encode() : std::string(entry.value);
  // Under the key of a user, even empty settings say that its front is not new.
  if (entry.key == kv::kFrontsPrefix && value == etcd::Settings().encode()) return {};
  return writes.add(kv::ConfigureFronts{entry.key.substr(kv::kFrontsPrefix.size()), value});
}

// A key with a time to live gets a new lease.
Result<void> copy_key(client::WritePipeline& writes, const kv::Entry& entry,
                      const std::optional<kv::Lease>& lease, ClusterTime time) {
  if (!lease) return writes.add(kv::Put{entry.key, entry.value});
  const kv::Step put{.kind = kv::Step::Kind::put,
                     .keys = {entry.key},
                     .value = entry.value,
                     .ttl_ms = kv::restored_ttl_ms(entry.key, *lease, time)};
  return writes.add(kv::Transaction{kv::TransactionWriter().then(put).encode()});
}

bool has_message_numbers(std::string_view key) {
  const std::string_view rest = key.substr(std::min(key.find('#'), key.size()));
  return !kv::topic_of(key).empty() || rest.starts_with("#subscriber/");
}

// New messages would get numbers below the old ones, and no reader would see them.
Result<void> leave_out_topic(const kv::Entry& entry, const EarlierData& data) {
  if (data.accepts_loss) return {};
  return Error{
      ErrorCode::configuration,
      concat("the topic \"", printable(entry.key.substr(0, entry.key.find('#'))),
             "\" cannot continue with lower revisions, since those number its messages. To "
             "leave out all topics, add --accept-data-loss")};
}

Result<void> start_and_write(local_cluster::LocalCluster& cluster, const EarlierData& data,
                             const Observer& observer) {
  observer.progress("starting the new cluster");
  RETURN_IF_ERROR(local_cluster::mark_uninitialized(cluster.configuration()));
  RETURN_IF_ERROR(cluster.up(kClusterStartTimeout, {.starts_companions = false}));
  ASSIGN_OR_RETURN(options, membership::client_options(cluster.configuration()));
  options.session_ttl = std::chrono::seconds(30);
  ASSIGN_OR_RETURN(client, client::Client::connect(std::move(options)));
  return write_earlier_data(*client, data, observer);
}

// Starts the nodes of `file`, writes the data, and stops them. Sets `still_runs` if they do not
// stop.
Result<void> fill_cluster(const std::filesystem::path& file, const EarlierData& data,
                          const Observer& observer, bool& still_runs) {
  ASSIGN_OR_RETURN(configuration, config::read_configuration(file));
  local_cluster::LocalCluster cluster(std::move(configuration),
                                      {.dies_with_this_process = true, .progress = observer.note});
  auto written = start_and_write(cluster, data, observer);
  observer.progress("restarting the new cluster");
  const auto stopped = cluster.down(local_cluster::DataLoss::accept);
  still_runs = !stopped;
  if (written && !stopped) return stopped.error();
  return written;
}

// Takes the changes back after `failure`. Returns an error that also says how the files are now.
Error roll_back(const config::Configuration& old, const Error& failure, FolderChange& change,
                bool still_runs) {
  // After a timeout nothing is unknown: the writes went to a cluster that is gone.
  const ErrorCode code = failure.code == ErrorCode::timeout ? ErrorCode::io : failure.code;
  const auto undone = still_runs ? Error{ErrorCode::io, "its nodes do not stop"} : change.undo();
  if (undone) {
    return {code, "no new cluster was made, and the files are as before: " + failure.message};
  }
  return {code, concat("the new cluster is INCOMPLETE: ", failure.message, "; ",
                       undone.error().message, ". ", how_to_start_over(old))};
}

// Returns a name that is free, since a cluster.yaml may be restored into more than once.
std::filesystem::path old_trust_file(const config::Configuration& old) {
  auto file = old.data_dir / concat("old-", old.cluster, ".trust");
  for (unsigned number = 2; std::filesystem::exists(file); ++number) {
    file = old.data_dir / concat("old-", old.cluster, ".", number, ".trust");
  }
  return file;
}

}  // namespace

Result<Revision> first_revision(const EarlierData& data) {
  const Timestamp now = os::wall_now();
  const Revision first = data.origin.of_successor(data.revision, now);
  if (kv::RaiseRevision{first}.validate().empty()) return first;
  if (data.lower_revisions) return kv::Origin().of_successor({}, now);
  return Error{ErrorCode::configuration,
               concat("the old cluster has reached revision ", data.revision.value(),
                      ", and a new one cannot begin above 2^56. If nothing relies on rising "
                      "revisions, such as fencing tokens, add --lower-revisions")};
}

Result<void> write_earlier_data(client::Client& client, const EarlierData& data,
                                const Observer& observer) {
  if (data.adopt) return data.adopt(client);
  client::WritePipeline writes(client);
  ASSIGN_OR_RETURN(revision, first_revision(data));
  RETURN_IF_ERROR(writes.add(kv::RaiseRevision{revision}));
  RETURN_IF_ERROR(writes.wait_until_left(0));
  const std::string total = data.keys > 0 ? concat(" of ", data.keys) : "";
  std::uint64_t keys = 0;
  const auto write_key = [&](const kv::Entry& entry, const std::optional<kv::Lease>& lease) {
    return copy_key(writes, entry, lease, data.time);
  };
  TopicRestore topics(client, data, observer, write_key,
                      [&writes] { return writes.wait_until_left(0); });
  const bool has_lower_revisions = revision < data.revision;
  const auto put = [&](const kv::Entry& entry,
                       const std::optional<kv::Lease>& lease) -> Result<void> {
    if (entry.key.starts_with(kv::kFrontsPrefix)) return copy_front_settings(writes, entry);
    if (entry.key.starts_with(kv::kOwnerPrefix)) {
      return writes.add(kv::RecordOwner{entry.key.substr(kv::kOwnerPrefix.size()), entry.value});
    }
    ++keys;
    if (keys % 100 == 1) observer.progress(concat("writing key ", keys, total));
    if (has_lower_revisions && has_message_numbers(entry.key)) return leave_out_topic(entry, data);
    return kv::topic_of(entry.key).empty() ? write_key(entry, lease) : topics.add(entry, lease);
  };
  RETURN_IF_ERROR(data.copy(put));
  ASSIGN_OR_RETURN(newest, has_lower_revisions ? Result<Revision>(Revision(0)) : topics.finish());
  RETURN_IF_ERROR(writes.wait_until_left(0));
  // Clients of etcd must read everything again. Cluster version 1 has no such clients.
  // The mark also tells an undo where the copies end (client/history/undo_start.cpp).
  const auto marked = client.execute(kv::Compact{std::max(writes.newest(), newest)}).get();
  if (marked.ok() || marked.code == ErrorCode::bad_request) return {};
  return marked.error();
}

Result<std::string> create_cluster(const config::Configuration& old, const EarlierData& data,
                                   const Observer& observer) {
  RETURN_IF_ERROR(check_can_create(old, data));
  std::string name = new_cluster_name(old.cluster);
  storage::PosixDisk disk;
  FolderChange change;
  bool still_runs = false;
  const auto replace_cluster = [&]() -> Result<void> {
    RETURN_IF_ERROR(prepare_folder(old, name, data, change));
    RETURN_IF_ERROR(fill_cluster(incomplete_file(old), data, observer, still_runs));
    invariant(!still_runs, "the old cluster is replaced only after the new one has stopped");
    // What the command line remembers would refuse the new cluster, but may be evidence.
    RETURN_IF_ERROR(change.move(old.data_dir / "client.trust", old_trust_file(old)));
    return disk.rename(incomplete_file(old), old.file);
  };
  const auto replaced = replace_cluster();
  if (!replaced) return roll_back(old, replaced.error(), change, still_runs);
  RETURN_IF_ERROR(disk.sync_directory(old.file.parent_path()));
  ASSIGN_OR_RETURN(configuration, config::read_configuration(old.file));
  local_cluster::LocalCluster cluster(std::move(configuration), {.progress = observer.note});
  const auto served = cluster.up(kClusterStartTimeout);
  if (!served) {
    return Error{
        served.error().code,
        "the new cluster has all data, but not all of it has started: " + served.error().message};
  }
  return name;
}

Result<void> check_can_create(const config::Configuration& configuration, const EarlierData& data) {
  const std::string name = new_cluster_name(configuration.cluster);
  ASSIGN_OR_RETURN(text, renamed_configuration(configuration.file, name));
  if (!config::parse_configuration(text, configuration.file)) {
    return Error{ErrorCode::configuration,
                 configuration.file.string() + ": write the name on the line `cluster: NAME`"};
  }
  RETURN_IF_ERROR(first_revision(data));
  if (configuration.cluster_version.value_or(kv::kRunsVersion) < kv::kRunsVersion &&
      data.messages.has_topics) {
    return Error{
        ErrorCode::configuration,
        concat("topics can be restored only into a cluster of version ", kv::kRunsVersion.value(),
               " or higher; remove `cluster_version` from ", configuration.file.string())};
  }
  const auto folder = old_data_folder(configuration);
  if (data.is_in_place && std::filesystem::exists(folder) && !std::filesystem::is_empty(folder)) {
    return Error{ErrorCode::configuration,
                 folder.string() + " has the data of an earlier recovery; move the folder away"};
  }
  for (const NodeId node : configuration.nodes_here()) {
    const auto archive = configuration.archive_directory(node);
    std::error_code missing;
    if (std::filesystem::is_empty(archive, missing) || missing) continue;
    return Error{ErrorCode::configuration,
                 archive.string() + " has blocks of the old cluster; move the folder away"};
  }
  return {};
}

}  // namespace paxledger::backup
