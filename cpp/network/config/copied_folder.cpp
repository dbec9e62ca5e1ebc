#include "network/config/copied_folder.hpp"

#include <unistd.h>

#include <algorithm>
#include <optional>

#include "base/os/open_files.hpp"
#include "network/config/run_record.hpp"
#include "network/net/addresses/address.hpp"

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

// Whether the file lies in a folder of its own, in which its cluster has never run. A file from a
// pipe has no folder, so it can only be that of a client. So is that of a secured cluster, which
// reaches the nodes only with a key that somebody has put beside it.
bool is_new_to_its_folder(const Configuration& configuration) {
  if (configuration.has_keys()) return false;
  std::error_code unknown;
  return std::filesystem::is_regular_file(configuration.file, unknown) &&
         recorded_data_dir(configuration) != configuration.data_dir;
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
    const bool has_data = std::filesystem::exists(own / "identity", unknown);
    if (!has_data && !is_new_to_its_folder(configuration)) continue;
    const Address address = configuration.client_address(node);
    const auto other = directory_of_listener(address);
    if (!other || std::filesystem::equivalent(*other, own, unknown)) continue;
    // If this program cannot see that folder, as beside a container, it is a client from outside.
    const bool is_in_sight = os::is_locked_for_writing(*other / kNodeLockName);
    // A node that listens at all addresses says nothing about that port of another machine.
    if (!has_data && !(is_in_sight && net::resolve_local(address))) continue;
    const std::filesystem::path ports = configuration.has_counted_nodes
                                            ? configuration.data_dir / "local.yaml"
                                            : configuration.file;
    return Error{
        ErrorCode::bad_request,
        "the node at " + address.text() + " runs on another folder: on " +
            other->parent_path().string() + ", and not on " + configuration.data_dir.string() +
            ". To reach it, use its own cluster.yaml, or --endpoint. To use this folder, stop that "
            "cluster, or change the ports in " +
            ports.string()};
  }
  return {};
}

}  // namespace paxledger::config
