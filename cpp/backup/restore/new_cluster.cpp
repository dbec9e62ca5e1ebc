#include "cli/recovery/new_cluster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <random>
#include <sstream>

#include "base/text.hpp"
#include "base/try.hpp"
#include "cli/connection.hpp"
#include "cli/members/owners.hpp"
#include "cli/recovery/folder_change.hpp"
#include "cli/recovery/write_pipeline.hpp"
#include "cli/terminal.hpp"
#include "etcd/store/settings.hpp"
#include "net/input_file.hpp"
#include "storage/disk/posix_disk.hpp"

namespace paxledger::cli {
namespace {

constexpr auto kFoundingTimeout = std::chrono::minutes(5);
constexpr std::size_t kNameStemMax = 64 - 9;  // leaves room for "-" and eight digits

// The text of cluster.yaml with another name.
Result<std::string> renamed(const std::filesystem::path& file, const std::string& name) {
  const auto bytes = net::read_whole_file(file);
  if (!bytes) return bytes.error();
  std::istringstream in(decode_text(*bytes));
  std::string text;
  bool found = false;
  for (std::string line; std::getline(in, line); text += line + "\n") {
    if (!line.starts_with("cluster:")) continue;
    line = "cluster: " + name;
    found = true;
  }
  if (found) return text;
  return Error{ErrorCode::configuration, file.string() + ": no line begins with cluster:"};
}

std::string new_cluster_name(const std::string& old) {
  return fmt::format("{}-{:08x}", old.substr(0, std::min(old.rfind('-'), kNameStemMax)),
                     std::random_device()());
}

// Moves the data of this machine's nodes away, with a copy of what describes them.
Result<void> keep_old_data(const config::Configuration& old, FolderChange& change) {
  const auto folder = old_data_folder(old);
  auto done = change.make_folder(folder);
  for (const auto& file : {old.file, old.nodes_file()}) {
    if (done) done = change.copy(file, folder / file.filename());
  }
  for (const NodeId node : old.nodes_here()) {
    const auto directory = old.node_directory(node);
    if (done) done = change.move(directory, folder / directory.filename());
  }
  return done;
}

// Describes the new cluster: of this machine's nodes alone.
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

// Everything up to the start of the new nodes.
Result<void> prepare_folder(const config::Configuration& old, const std::string& name,
                            const EarlierData& data, FolderChange& change) {
  const auto text = renamed(old.file, name);
  if (!text) return text.error();
  auto done = change.write(incomplete_file(old), *text);
  if (done) done = change.make_folder(old.data_dir);
  if (done && data.is_in_place) done = keep_old_data(old, change);
  if (done) done = describe_cluster(old, name, change);
  if (!done) return done;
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
Result<void> copy_front_settings(WritePipeline& writes, const kv::Entry& entry) {
  auto settings = etcd::Settings::parse(entry.value);
  if (settings) settings->alarms.clear();
  const std::string value = settings ? settings->encode() : std::string(entry.value);
  // Under the key of a user, even empty settings say that its front is not new.
  if (entry.key == kv::kFrontsPrefix && value == etcd::Settings().encode()) return {};
  return writes.add(kv::ConfigureFronts{entry.key.substr(kv::kFrontsPrefix.size()), value});
}

Result<void> write_data(const CommonOptions& options, const EarlierData& data) {
  const auto connection = connect(options);
  if (!connection) return connection.error();
  if (data.adopt) return data.adopt(*connection->client);
  WritePipeline writes(*connection->client);
  const auto revision = first_revision(data);
  if (!revision) return revision.error();
  auto done = writes.add(kv::RaiseRevision{*revision});
  if (done) done = writes.wait_until_left(0);
  if (!done) return done;
  if (connection->client->get(kv::kOriginKey).get().code == ErrorCode::not_found) {
    say("warning: below cluster version 3, the new cluster cannot tell clients of the old one from "
        "its own; restart all clients");
  }
  ASSIGN_OR_RETURN(has_records, keeps_owners(*connection->client));
  std::uint64_t keys = 0;
  done = data.copy([&](const kv::Entry& entry, const std::optional<kv::Lease>& lease) {
    if (entry.key.starts_with(kv::kFrontsPrefix)) return copy_front_settings(writes, entry);
    if (entry.key.starts_with(kv::kOwnerPrefix)) {
      const kv::RecordOwner record{entry.key.substr(kv::kOwnerPrefix.size()), entry.value};
      return has_records ? writes.add(record) : Result<void>();
    }
    if (keys++ % 100 == 0)
      show_progress(fmt::format("writing key {}{}", keys,
                                data.keys > 0 ? fmt::format(" of {}", data.keys) : ""));
    if (!lease) return writes.add(kv::Put{entry.key, entry.value});
    const kv::Step put{.kind = kv::Step::Kind::put,
                       .keys = {entry.key},
                       .value = entry.value,
                       .ttl_ms = lease->ttl_ms};
    return writes.add(kv::Transaction{kv::TransactionWriter().then(put).encode()});
  });
  if (done) done = writes.wait_until_left(0);
  if (!done) return done;
  // Clients of etcd must read everything again. Cluster version 1 has no such clients.
  const auto marked = connection->client->execute(kv::Compact{revision->plus(keys)}).get();
  if (marked.ok() || marked.code == ErrorCode::bad_request) return {};
  return marked.error();
}

// Starts the new nodes, writes the data, and stops them, unless `still_runs` says otherwise.
Result<void> fill(const CommonOptions& options, const EarlierData& data, bool& still_runs) {
  const auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  (*cluster)->die_with_this_process(true);
  (*cluster)->leave_out_fronts();
  auto done = control::mark_uninitialized((*cluster)->configuration());
  show_progress("starting the new cluster");
  if (done) done = (*cluster)->up(kFoundingTimeout);
  if (done) done = write_data(options, data);
  show_progress("restarting the new cluster");
  const auto stopped = (*cluster)->down();
  still_runs = !stopped;
  if (done && !stopped) return stopped.error();
  return done;
}

// A name that is free: a cluster.yaml may be restored into more than once.
std::filesystem::path old_trust_file(const config::Configuration& old) {
  auto file = old.data_dir / fmt::format("old-{}.trust", old.cluster);
  for (int number = 2; std::filesystem::exists(file); ++number) {
    file = old.data_dir / fmt::format("old-{}.{}.trust", old.cluster, number);
  }
  return file;
}

}  // namespace

Result<Revision> first_revision(const EarlierData& data) {
  const Timestamp now(static_cast<std::uint64_t>(
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1)));
  const Revision first = data.origin.of_successor(data.revision, now);
  if (kv::RaiseRevision{first}.flaw().empty()) return first;
  if (data.lower_revisions) return kv::Origin().of_successor({}, now);
  return Error{ErrorCode::configuration,
               fmt::format("the old cluster has reached revision {}, and a new one cannot begin "
                           "above 2^56. If nothing relies on rising revisions, such as fencing "
                           "tokens, add --lower-revisions",
                           data.revision.value())};
}

Result<std::string> found_cluster(const config::Configuration& old, const EarlierData& data) {
  if (auto checked = check_can_found(old, data); !checked) return checked.error();
  std::string name = new_cluster_name(old.cluster);
  storage::PosixDisk disk;
  FolderChange change;
  bool still_runs = false;
  auto done = prepare_folder(old, name, data, change);
  if (done) done = fill({.file = incomplete_file(old)}, data, still_runs);
  // What the command line remembers would refuse the new cluster, but may be evidence.
  if (done) done = change.move(old.data_dir / "client.trust", old_trust_file(old));
  if (done) done = disk.rename(incomplete_file(old), old.file);
  if (!done) {
    const auto undone = still_runs ? Error{ErrorCode::io, "its nodes do not stop"} : change.undo();
    const std::string& problem = done.error().message;
    // After a timeout nothing is unknown: the writes went to a cluster that is gone.
    return Error{done.error().code == ErrorCode::timeout ? ErrorCode::io : done.error().code,
                 undone ? "no new cluster was made, and the files are as before: " + problem
                        : fmt::format("the new cluster is INCOMPLETE: {}; {}. {}", problem,
                                      undone.error().message, how_to_start_over(old))};
  }
  if (auto synced = disk.sync_directory(old.file.parent_path()); !synced) return synced.error();
  const auto cluster = local_cluster({.file = old.file});
  if (!cluster) return cluster.error();
  if (auto served = (*cluster)->up(kFoundingTimeout); !served) {
    return Error{served.error().code,
                 "the new cluster has all data, but does not start: " + served.error().message};
  }
  return name;
}

Result<void> check_can_found(const config::Configuration& configuration, const EarlierData& data) {
  const auto text = renamed(configuration.file, new_cluster_name(configuration.cluster));
  if (!text) return text.error();
  if (!config::parse_configuration(*text, configuration.file)) {
    return Error{ErrorCode::configuration,
                 configuration.file.string() + ": write the name on the line `cluster: NAME`"};
  }
  if (const auto first = first_revision(data); !first) return first.error();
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

void mention_leased_keys(std::uint64_t count, Json& json, std::string& text) {
  if (count == 0) return;
  json["leased_keys_left_out"] = count;
  text += fmt::format(
      ". All leases have ended, so {} left out",
      count == 1 ? "the key that had one is" : fmt::format("the {} keys that had one are", count));
}

}  // namespace paxledger::cli
