#include "cli/new_cluster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <fstream>
#include <future>
#include <random>

#include "cli/connection.hpp"
#include "node/replace_file.hpp"
#include "storage/posix_disk.hpp"

namespace paxledger::cli {
namespace {

constexpr std::size_t kBytesAtOnce = std::size_t{8} << 20;
constexpr std::size_t kWritesAtOnce = 1000;
constexpr auto kFoundingTimeout = std::chrono::minutes(5);
// The earlier cluster may have given out more revisions. This is three years at 10,000 a second.
constexpr std::uint64_t kRevisionsSkipped = 1'000'000'000'000;

// Keeps a bounded number of commands under way.
class WritePipeline {
 public:
  explicit WritePipeline(client::Client& client) : client_(client) {}

  Result<void> add(const kv::Command& command) {
    writes_.push_back({client_.execute(command, {.deadline = std::chrono::minutes(1)}),
                       command.key.size() + command.value.size()});
    bytes_ += writes_.back().bytes;
    return wait_until_left(kWritesAtOnce);
  }

  Result<void> wait_until_left(std::size_t count) {
    while (writes_.size() > count || bytes_ > kBytesAtOnce) {
      const auto written = writes_.front().outcome.get();
      bytes_ -= writes_.front().bytes;
      writes_.pop_front();
      if (!written.ok()) return written.error();
    }
    return {};
  }

 private:
  struct Write {
    std::future<client::Outcome> outcome;
    std::size_t bytes = 0;
  };
  client::Client& client_;
  std::deque<Write> writes_;
  std::size_t bytes_ = 0;
};

std::string incomplete_file(const node::Configuration& configuration) {
  return configuration.file.string() + ".incomplete";
}

// The text of cluster.yaml with another name.
Result<std::string> renamed(const std::filesystem::path& file, const std::string& name) {
  std::ifstream in(file);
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

Result<void> replace_durably(const std::filesystem::path& path, std::string_view text) {
  if (auto written = node::replace_file(path, text); !written) return written;
  storage::PosixDisk disk;
  const auto file = disk.open(path, storage::Disk::Access::write);
  if (!file) return file.error();
  if (auto synced = (*file)->sync(); !synced) return synced;
  return disk.sync_directory(path.parent_path());
}

// Describes the new cluster: of this machine's nodes alone.
Result<void> describe_cluster(const node::Configuration& old, const std::string& name) {
  const auto text = renamed(old.file, name);
  if (!text) return text.error();
  if (auto made = storage::PosixDisk().make_directories(old.data_dir); !made) return made;
  if (auto written = replace_durably(incomplete_file(old), *text); !written) return written;
  // What the command line remembers would refuse the new cluster, but may be evidence.
  if (const auto trust = old.data_dir / "client.trust"; std::filesystem::exists(trust)) {
    std::filesystem::rename(trust, old.data_dir / ("old-" + old.cluster + ".trust"));
  }
  if (!old.has_keys()) return {};
  node::Configuration next = old;
  next.cluster = name;
  ++next.nodes_version;
  const auto here = old.nodes_here();
  std::erase_if(next.nodes, [&](const node::NodeEntry& node) {
    return std::find(here.begin(), here.end(), node.id) == here.end();
  });
  return replace_durably(old.nodes_file(), next.nodes_text());
}

Result<void> write_data(const CommonOptions& options, const EarlierData& data) {
  const auto connection = connect(options);
  if (!connection) return connection.error();
  WritePipeline writes(*connection->client);
  // The clock keeps two restores of one backup apart: no cluster writes once per microsecond.
  const auto now = static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() /
                                              std::chrono::microseconds(1));
  const std::uint64_t revision = std::max(data.revision.value() + kRevisionsSkipped, now);
  auto done = writes.add({.kind = kv::CommandKind::raise_revision, .argument = revision});
  if (done) done = writes.wait_until_left(0);
  if (!done) return done;
  done = data.copy([&](std::string_view key, std::string_view value) {
    return writes.add({.kind = kv::CommandKind::put, .key = key, .value = value});
  });
  return done ? writes.wait_until_left(0) : done;
}

// Starts the new nodes, writes the data, and stops them.
Result<void> fill(const CommonOptions& options, const EarlierData& data) {
  const auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  (*cluster)->die_with_this_process(true);
  auto done = control::mark_uninitialized((*cluster)->configuration());
  if (done) done = (*cluster)->up(kFoundingTimeout);
  if (done) done = write_data(options, data);
  const auto stopped = (*cluster)->down();
  if (done && !stopped) return stopped.error();
  return done;
}

std::string how_to_start_over(const node::Configuration& old) {
  std::string text = fmt::format("To start over, delete {} and the folders {}/node-N",
                                 incomplete_file(old), old.data_dir.string());
  if (std::filesystem::exists(old_data_folder(old))) {
    text += fmt::format(", and move the content of {} back", old_data_folder(old).string());
  }
  return text;
}

}  // namespace

Result<std::string> found_cluster(const node::Configuration& old, const EarlierData& data) {
  std::string name = fmt::format("{}-{:08x}", old.cluster.substr(0, old.cluster.rfind('-')),
                                 std::random_device()());
  storage::PosixDisk disk;
  auto done = describe_cluster(old, name);
  if (done) done = fill({.file = incomplete_file(old)}, data);
  if (done) done = disk.rename(incomplete_file(old), old.file);
  if (!done) {
    return Error{done.error().code, fmt::format("the new cluster is INCOMPLETE: {}. {}",
                                                done.error().message, how_to_start_over(old))};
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

Result<void> check_can_found(const node::Configuration& configuration) {
  const auto text = renamed(configuration.file, configuration.cluster);
  if (!text) return text.error();
  for (const NodeId node : configuration.nodes_here()) {
    const auto archive = configuration.archive_directory(node);
    std::error_code missing;
    if (std::filesystem::is_empty(archive, missing) || missing) continue;
    return Error{ErrorCode::configuration,
                 archive.string() + " has blocks of the old cluster; move the folder away"};
  }
  return {};
}

Result<void> check_complete(const node::Configuration& configuration) {
  std::error_code ignored;
  if (!std::filesystem::exists(incomplete_file(configuration), ignored)) return {};
  return Error{ErrorCode::configuration,
               "the cluster is INCOMPLETE: `paxledger restore` or `recover` still runs, or was "
               "interrupted. " +
                   how_to_start_over(configuration)};
}

std::filesystem::path old_data_folder(const node::Configuration& old) {
  return old.data_dir / ("old-" + old.cluster);
}

}  // namespace paxledger::cli
