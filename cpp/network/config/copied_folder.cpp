#include "network/config/copied_folder.hpp"

#include <unistd.h>

#include <algorithm>
#include <optional>

#include "base/os/open_files.hpp"

namespace paxledger::config {
namespace {

// A running node keeps this file of its directory open and locked (disk/storage/directory.hpp).
constexpr const char* kNodeLockName = "lock";

// Returns the directory of the node that listens at `address`, if it is a process of this user.
std::optional<std::filesystem::path> directory_of_listener(const Address& address) {
  const std::vector<std::string> sockets =
      os::listening_sockets(::getpid(), address.port, address.host);
  if (sockets.empty()) return std::nullopt;
  for (const pid_t pid : os::process_ids()) {
    const auto files = os::open_files(pid);
    const auto is_open = [&files](const std::string& socket) { return files.contains(socket); };
    if (std::ranges::none_of(sockets, is_open)) continue;
    for (const std::filesystem::path& file : files) {
      const bool is_of_node = file.parent_path().filename().string().starts_with("node-");
      if (is_of_node && file.filename() == kNodeLockName) return file.parent_path();
    }
  }
  return std::nullopt;
}

}  // namespace

Result<void> check_not_served_from_elsewhere(const Configuration& configuration) {
  if (!configuration.secret_key.empty()) return {};
  const std::vector<NodeId> nodes = configuration.nodes_here();
  const auto runs = [&](NodeId node) {
    return os::is_locked_for_writing(configuration.node_directory(node) / kNodeLockName);
  };
  if (std::ranges::any_of(nodes, runs)) return {};
  for (const NodeId node : nodes) {
    const std::filesystem::path own = configuration.node_directory(node);
    std::error_code unknown;
    if (!std::filesystem::exists(own / "identity", unknown)) continue;
    const Address address = configuration.client_address(node);
    const auto other = directory_of_listener(address);
    if (!other || std::filesystem::equivalent(*other, own, unknown)) continue;
    const std::filesystem::path ports = configuration.has_counted_nodes
                                            ? configuration.data_dir / "local.yaml"
                                            : configuration.file;
    return Error{ErrorCode::bad_request,
                 "the node at " + address.text() + " runs on another folder: on " +
                     other->parent_path().string() + ", and not on " +
                     configuration.data_dir.string() +
                     ". To reach it, use its own cluster.yaml. To use this folder, stop that "
                     "cluster, or change the ports in " +
                     ports.string()};
  }
  return {};
}

}  // namespace paxledger::config
