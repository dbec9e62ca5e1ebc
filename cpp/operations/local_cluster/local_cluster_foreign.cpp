// Nodes of this machine that somebody else runs: systemd, a container, or a person.
#include "base/os/open_files.hpp"
#include "disk/storage/directory.hpp"
#include "operations/local_cluster/local_cluster.hpp"

namespace paxledger::local_cluster {

// A node that starts during the test of its lock waits for it (disk/storage/disk/posix_disk.cpp).
bool LocalCluster::is_foreign(NodeId node) const {
  const storage::DirectoryPaths paths{configuration_.node_directory(node).string()};
  return !find_process(node) && os::is_locked_for_writing(paths.lock());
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
