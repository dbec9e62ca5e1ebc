#include "tools/cli/cluster/first_configuration.hpp"

#include <fmt/format.h>

#include <filesystem>
#include <random>
#include <string>

#include "base/os/replace_file.hpp"
#include "base/os/sync.hpp"
#include "base/try.hpp"
#include "network/net/key_file.hpp"
#include "operations/admin/join.hpp"
#include "operations/admin/own_address.hpp"
#include "tools/cli/connection.hpp"

namespace paxledger::cli {
namespace {

bool is_free_port(std::size_t port) {
  return admin::PeerProbe::open({"127.0.0.1", static_cast<std::uint16_t>(port)}).ok();
}

// Node N gets 7100 + N for clients, 7200 + N for peers and 7300 + N for HTTP. If one of the ports
// is taken, all move up by ten.
Result<std::size_t> find_base_port(std::size_t nodes) {
  for (std::size_t base = 7100; base < 7200; base += 10) {
    bool is_free = true;
    for (std::size_t port = base + 1; port <= base + nodes && is_free; ++port)
      is_free = is_free_port(port) && is_free_port(port + 100) && is_free_port(port + 200);
    if (is_free) return base;
  }
  return Error{ErrorCode::io,
               "too many ports from 7101 to 7399 are in use; stop another cluster with `paxledger "
               "down` in its folder"};
}

Result<std::string> local_nodes_text(const config::Configuration& wanted, std::size_t nodes,
                                     bool is_secure) {
  ASSIGN_OR_RETURN(base, find_base_port(nodes));
  std::string text;
  for (std::uint32_t id = 1; id <= nodes; ++id) {
    const std::size_t port = base + id;
    text += fmt::format(
        R"(  - {{id: {}, peer: "127.0.0.1:{}", client: "127.0.0.1:{}", http: "127.0.0.1:{}")", id,
        port + 100, port, port + 200);
    if (is_secure) {
      ASSIGN_OR_RETURN(keys, net::read_or_make_key(wanted.secret_key_file(NodeId(id))));
      text += fmt::format(R"(, key: "{}")", keys.public_key);
    }
    text += "}\n";
  }
  return text;
}

}  // namespace

Result<config::Configuration> new_configuration(const CommonOptions& options) {
  RETURN_IF_ERROR(check_is_file(options));
  config::Configuration configuration;
  configuration.file =
      std::filesystem::absolute(options.file.empty() ? "cluster.yaml" : options.file);
  configuration.data_dir = configuration.file.parent_path() / "data";
  return configuration;
}

Result<bool> write_local_configuration(const CommonOptions& options, std::size_t nodes,
                                       bool is_secure, std::string_view settings) {
  ASSIGN_OR_RETURN(wanted, new_configuration(options));
  if (std::filesystem::exists(std::filesystem::symlink_status(wanted.file))) {
    ASSIGN_OR_RETURN(present, config::read_configuration(wanted.file));
    if (is_secure && !present.has_keys()) {
      return Error{
          ErrorCode::configuration,
          wanted.file.string() +
              " exists, and its cluster is not secured; for --secure, use an empty folder"};
    }
    if (present.nodes.size() == nodes) return false;
    return Error{
        ErrorCode::configuration,
        fmt::format("{} has {} nodes, not {}. `paxledger up` starts those. To change their "
                    "number, edit `nodes` there; for another cluster, use an empty folder",
                    wanted.file.string(), present.nodes.size(), nodes)};
  }
  RETURN_IF_ERROR(admin::check_no_node(wanted, true));
  ASSIGN_OR_RETURN(list, local_nodes_text(wanted, nodes, is_secure));
  // By the random name, commands notice another cluster that runs on the same ports.
  const std::string text = fmt::format(
      "# A cluster on this machine. `paxledger up` starts it, `paxledger down` stops it.\n"
      "cluster: local-{:08x}\n"
      "data_dir: data         # counts from the folder of this file\n"
      "nodes:\n{}{}",
      std::random_device()(), list, settings);
  RETURN_IF_ERROR(os::make_folder_durably(wanted.file.parent_path()));
  RETURN_IF_ERROR(os::replace_file(wanted.file, text));
  return true;
}

}  // namespace paxledger::cli
