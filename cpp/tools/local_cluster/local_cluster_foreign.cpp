// Nodes of this machine that somebody else runs: systemd, a container, or a person.
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>

#include "base/os/descriptor.hpp"
#include "disk/storage/directory.hpp"
#include "tools/local_cluster/local_cluster.hpp"

namespace paxledger::local_cluster {
namespace {

// Unlike a pid, the lock can be seen from another container. A node that starts in this moment
// waits for it (disk/storage/disk/posix_disk.cpp).
bool is_locked_for_writing(const std::string& file) {
  const os::Descriptor descriptor(::open(file.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!descriptor.is_open()) return false;
  const bool is_locked = ::flock(descriptor.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::flock(descriptor.get(), LOCK_UN);  // A fork may have the descriptor too.
  return is_locked;
}

}  // namespace

bool LocalCluster::is_foreign(NodeId node) const {
  const storage::DirectoryPaths paths{configuration_.node_directory(node).string()};
  return !find_process(node) && is_locked_for_writing(paths.lock());
}

std::vector<NodeId> LocalCluster::foreign_nodes() const {
  std::vector<NodeId> nodes = configuration_.nodes_here();
  std::erase_if(nodes, [this](NodeId node) { return !is_foreign(node); });
  return nodes;
}

ProcessState LocalCluster::state_of(NodeId node) const {
  return is_foreign(node) ? ProcessState::running : process(node).state;
}

Result<void> LocalCluster::check_not_foreign(std::vector<NodeId> nodes) const {
  std::erase_if(nodes, [this](NodeId node) { return !is_foreign(node); });
  if (nodes.empty()) return {};
  return Error{ErrorCode::bad_request,
               "a service, a container or a command of yours runs " + names(nodes) +
                   ", not `paxledger up`. Stop or restart it in that way, such as with "
                   "`systemctl` or `docker compose`"};
}

}  // namespace paxledger::local_cluster
