#include "servers/node/storage/private_data.hpp"

#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <span>

#include "base/logging/log.hpp"
#include "base/os/privacy.hpp"

namespace paxledger::node {
namespace {

// The entries of data_dir that can hold keys and values: the folders of nodes, and the logs.
constexpr std::array kEntriesWithValues{"node-[0-9]",      "node-[0-9]*[0-9]", "node-[0-9]*.log",
                                        "etcd-[0-9]*.log", "mirror.log",       "zeromq.log"};
// All entries that our programs make there. A name that is missing here only leaves the mode of
// data_dir itself as it is.
constexpr std::array kOwnEntries{
    "node-[0-9]*",   "etcd-[0-9]*",     "etcd.*",      "mirror.*",
    "zeromq.*",      "faults.*",        "old-*",       "control.lock",
    "client.trust*", "http.token",      "joining.key", "local.yaml*",
    "nodes.yaml*",   "addresses.yaml*", "roster*",     "zeromq-journal"};

bool has_name_in(const std::filesystem::path& entry, std::span<const char* const> patterns) {
  return std::ranges::any_of(patterns, [name = entry.filename()](const char* pattern) {
    return ::fnmatch(pattern, name.c_str(), 0) == 0;
  });
}

// Tells whether it is another user's folder, a home, or a folder such as /tmp.
bool is_shared_by_nature(const std::filesystem::path& folder) {
  struct stat status {};
  if (::stat(folder.c_str(), &status) != 0) return true;
  if (status.st_uid != ::geteuid() || (status.st_mode & S_ISVTX) != 0) return true;
  const char* const home = std::getenv("HOME");
  std::error_code missing;
  return home != nullptr && std::filesystem::equivalent(folder, home, missing);
}

void close_or_warn(const std::filesystem::path& path) {
  if (const auto closed = os::make_private(path); !closed) {
    logging::warn("{}", closed.error().message);
  }
}

}  // namespace

void make_data_private(const std::filesystem::path& data_dir) {
  bool is_ours_alone = !is_shared_by_nature(data_dir);
  std::error_code error;
  std::filesystem::directory_iterator each(data_dir, error);
  for (; !error && each != end(each); each.increment(error)) {
    if (has_name_in(each->path(), kEntriesWithValues)) close_or_warn(each->path());
    if (!has_name_in(each->path(), kOwnEntries)) is_ours_alone = false;
  }
  if (is_ours_alone && !error) close_or_warn(data_dir);
}

}  // namespace paxledger::node
