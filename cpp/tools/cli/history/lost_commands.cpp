// lost show and lost dismiss: the blocks that a node had, and the majority lacks.
#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <memory>
#include <set>

#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "disk/storage/recovery/lost_blocks.hpp"
#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/history/block_view.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

// Adds the hashes that the leader has at the heights of a file. Returns false if some are unknown.
bool add_agreed_hashes(Connection& connection, const std::vector<NodeReport>& nodes,
                       const storage::LostFile& file, std::set<Digest>& hashes) {
  const auto leader = std::ranges::find_if(nodes, &NodeReport::is_ready_leader);
  if (leader == nodes.end()) return false;
  const Height oldest(leader->first_block.value_or(1));
  const Height newest(leader->height);
  const auto read = client::read_blocks(
      *connection.client, {.endpoint = static_cast<std::size_t>(leader - nodes.begin())},
      std::max(file.first, oldest), std::min(file.last, newest),
      [&](const ledger::Block& block, const client::Outcomes& /*outcomes*/) -> Result<void> {
        hashes.insert(block.hash);
        return {};
      });
  return read.ok() && oldest <= file.first;
}

// Lists {"node": …, "files": […], "blocks": […]}, or a table. Returns false if there are no blocks.
Result<bool> list_lost_of(const CommonOptions& options, Connection& connection,
                          const std::vector<NodeReport>& nodes, NodeId node, Listing& listing) {
  storage::PosixDisk disk;
  ASSIGN_OR_RETURN(files, storage::list_lost_blocks(
                              disk, {connection.configuration->node_directory(node).string()}));
  if (files.empty()) return false;
  Json members{{"node", node.value()}, {"files", Json::array()}};
  for (const storage::LostFile& file : files) members["files"].push_back(file.path);
  listing.open(members, "blocks");
  listing.add_text(fmt::format(
      "Node {} had blocks that the majority lacks. Either other nodes were put back to an older "
      "state, and these writes are lost; or the blocks were forged.\n\n",
      node.value()));
  BlockLister lister{&listing, options.json(), true};
  std::set<Digest> left_out;
  for (const storage::LostFile& file : files) {
    if (!add_agreed_hashes(connection, nodes, file, left_out)) {
      std::cerr << "warning: cannot compare " << escape(file.path)
                << " with the history of the leader; the cluster may have its first blocks\n";
    }
    RETURN_IF_ERROR(storage::read_lost_blocks(disk, file, [&](const ledger::Block& block) {
      return left_out.insert(block.hash).second ? lister(block) : Result<void>();
    }));
  }
  listing.close();
  listing.add_text(
      fmt::format("{}\nRepeat the writes that you need, then run `paxledger lost dismiss {}`.\n",
                  lister.blocks == 0 ? "None of them could be kept.\n" : "", node.value()));
  return true;
}

Result<ExitCode> show_lost(const CommonOptions& options, Connection& connection) {
  if (!connection.configuration || connection.data_dir.empty()) {
    return Error{ErrorCode::configuration,
                 "this command reads the files of a node; run it on that machine, with its "
                 "cluster.yaml"};
  }
  const auto nodes = node_status(connection);
  const auto here = connection.configuration->nodes_here();
  Listing listing(options);
  listing.open(Json::object(), "nodes");
  bool has_any = false;
  for (const NodeId node : here) {
    const auto found = list_lost_of(options, connection, nodes, node, listing);
    if (!found) return listing.fail(found.error());
    has_any |= *found;
  }
  listing.close();
  for (const NodeReport& node : nodes) {
    const NodeId id(node.node);
    if (!node.lost_writes || std::ranges::count(here, id) > 0) continue;
    has_any = true;
    listing.add_text(
        fmt::format("Node {} keeps such blocks; run this command on its machine.\n", id.value()));
  }
  if (!has_any) listing.add_text("no node of this machine keeps blocks that the majority lacks\n");
  return listing.finish();
}

Result<ExitCode> dismiss_lost(const CommonOptions& options, Connection& connection,
                              std::uint32_t node) {
  const auto nodes = node_status(connection);
  const auto found = std::ranges::find(nodes, node, &NodeReport::node);
  if (found == nodes.end()) {
    return Error{ErrorCode::configuration,
                 fmt::format("unknown node {}; `paxledger status` shows the nodes", node)};
  }
  const client::CallOptions call{.endpoint = static_cast<std::size_t>(found - nodes.begin())};
  const auto answer = connection.client->admin("dismiss", {}, call).get();
  if (!answer.ok()) return answer.error();
  const bool dismissed = get_or(parse(answer.value.view()), "dismissed", false);
  return print(options, {{"node", node}, {"dismissed", dismissed}},
               dismissed ? fmt::format("dismissed the blocks of node {}", node)
                         : fmt::format("node {} has nothing to dismiss", node));
}

}  // namespace

void add_lost_commands(CommandLine& line) {
  line.program.command("lost", "Show and dismiss writes that may be lost");
  line.add("lost show", "Show the blocks that this machine's nodes had and the majority lacks",
           show_lost)
      .example("Look at them after `status` has warned", "paxledger lost show");
  const auto node = std::make_shared<std::uint32_t>();
  Command& command = line.add("lost dismiss", "End the warning of a node, and give up its blocks",
                              dismiss_lost, node);
  command.option("node", *node, "Its id").required();
  command.example("Give up the blocks of node 2", "paxledger lost dismiss 2");
}

}  // namespace paxledger::cli
