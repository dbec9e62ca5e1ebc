// recover: a new cluster with the data of one node, after a majority was lost.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>

#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/new_cluster.hpp"
#include "client/scan.hpp"

namespace paxledger::cli {
namespace {

// A node of this machine, which has the longest history that is left.
struct Survivor {
  std::size_t endpoint = 0;
  NodeId node;
  std::uint64_t height = 0;
  Revision revision;
};

// Errors: bad_request, if the cluster serves or will, or a node elsewhere has a longer history.
Result<Survivor> find_survivor(Connection& connection) {
  const auto& configuration = *connection.configuration;
  const auto ready = connection.client
                         ->get("paxledger/ready", client::ReadMode::linearizable,
                               {.deadline = std::chrono::seconds(2)})
                         .get();
  if (ready.ok() || ready.code == ErrorCode::not_found) {
    return Error{ErrorCode::bad_request,
                 "the cluster serves; `paxledger member replace N` replaces a lost node"};
  }
  const auto endpoints = *connection.select(std::nullopt);
  const auto answers = connection.ask("status", endpoints);
  const auto here = configuration.nodes_here();
  Survivor best;
  std::size_t able = 0;  // to vote
  std::size_t voters = 0;
  for (const std::size_t endpoint : endpoints) {
    if (!answers[endpoint].ok()) continue;
    const Json status = parse(answers[endpoint].value.view());
    const auto height = get_or(status, "height", std::uint64_t{0});
    able += !get_or(status, "non_voting", true) ? 1 : 0;
    voters = std::max(voters, status.value("voters", std::vector<std::uint32_t>()).size());
    const NodeId node = configuration.nodes[endpoint].id;
    const bool is_here = std::find(here.begin(), here.end(), node) != here.end();
    if (height > best.height || (height == best.height && is_here)) {
      best = {endpoint, node, height, Revision(get_or(status, "revision", std::uint64_t{0}))};
    }
  }
  if (best.height == 0) {
    return Error{ErrorCode::no_quorum, "no node with data answers; `paxledger status` shows them"};
  }
  if (able > voters / 2) {
    return Error{ErrorCode::bad_request,
                 "a majority of the nodes runs; wait until they have a leader"};
  }
  if (std::find(here.begin(), here.end(), best.node) != here.end()) return best;
  return Error{ErrorCode::bad_request,
               fmt::format("node {} has the longest history; run this command on its machine",
                           best.node.value())};
}

// Moves the data of this machine's nodes away, with a copy of what describes them.
Result<void> keep_old_data(const node::Configuration& old) {
  const auto folder = old_data_folder(old);
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  for (const auto& file : {old.file, old.nodes_file()}) {
    if (error || !std::filesystem::exists(file)) continue;
    std::filesystem::copy(file, folder / file.filename(), error);
  }
  for (const NodeId node : old.nodes_here()) {
    const auto directory = old.node_directory(node);
    if (error || !std::filesystem::exists(directory)) continue;
    std::filesystem::rename(directory, folder / directory.filename(), error);
  }
  if (!error) return {};
  return Error{ErrorCode::io,
               fmt::format("cannot move the data to {}: {}", folder.string(), error.message())};
}

// Errors: bad_request, if a node of this machine answers that this program cannot stop.
Result<void> check_no_service(const CommonOptions& options, const control::LocalCluster& cluster) {
  auto connection = connect(options);
  if (!connection) return connection.error();
  for (const NodeId node : cluster.configuration().nodes_here()) {
    const auto endpoint = connection->select(node.value());
    if (!endpoint) return endpoint.error();
    if (cluster.process(node).pid != 0 || !connection->ask("status", *endpoint).front().ok()) {
      continue;
    }
    return Error{ErrorCode::bad_request,
                 fmt::format("a service runs node {}: stop it first. After the recovery, use "
                             "`paxledger down`, and start the service",
                             node.value())};
  }
  return {};
}

Result<void> copy_pages(client::Spool& pages, const EarlierData::Put& put, std::size_t& keys) {
  while (!pages.empty()) {
    const auto page = pages.pop();
    if (!page) return page.error();
    for (const auto& item : page->items) {
      if (auto written = put(item.key.view(), item.value.view()); !written) return written;
    }
    keys += page->items.size();
  }
  return {};
}

Result<ExitCode> recover(const CommonOptions& options, bool confirmed) {
  auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  if (auto checked = check_no_service(options, **cluster); !checked) return checked.error();
  for (const NodeId node : (*cluster)->configuration().nodes_here()) {
    const auto directory = (*cluster)->configuration().node_directory(node);
    if (std::filesystem::exists(directory)) (void)(*cluster)->start(node);
  }
  auto connection = connect(options);
  if (!connection) return connection.error();
  const auto survivor = find_survivor(*connection);
  if (!survivor) return survivor.error();
  if (!confirmed) {
    return Error{ErrorCode::configuration,
                 fmt::format("this gives up the cluster, and makes a new one with the data of node "
                             "{}, which has {} blocks. THE LAST ACKNOWLEDGED WRITES MAY BE LOST. "
                             "If a majority of the nodes can be started again, do that. If not, "
                             "add --yes",
                             survivor->node.value(), survivor->height)};
  }
  const node::Configuration& old = (*cluster)->configuration();
  if (auto checked = check_can_found(old); !checked) return checked.error();
  const auto scanned = client::scan(*connection->client, {.mode = client::ReadMode::local},
                                    {.endpoint = survivor->endpoint});
  if (!scanned) return scanned.error();
  if (auto stopped = (*cluster)->down(); !stopped) return stopped.error();
  if (auto kept = keep_old_data(old); !kept) return kept.error();
  std::size_t keys = 0;
  const auto copy = [&](const auto& put) { return copy_pages(*scanned->pages, put, keys); };
  const auto name = found_cluster(old, {survivor->revision, copy});
  if (!name) return name.error();
  const auto folder = old_data_folder(old);
  return print(options, {{"cluster", *name}, {"keys", keys}, {"old", folder.string()}},
               fmt::format("the new cluster {} has {} keys of node {}. The old data is in {}. Add "
                           "machines with `paxledger member add`, and users with `paxledger user "
                           "add`",
                           *name, keys, survivor->node.value(), folder.string()));
}

}  // namespace

void add_recover_command(CommandLine& line) {
  const auto confirmed = std::make_shared<bool>(false);
  line.add(line.app, "recover", "Make a new cluster of one node's data, after a majority was lost",
           [=](const CommonOptions& options) { return recover(options, *confirmed); })
      ->add_flag("--yes", *confirmed, "Give up the old cluster");
}

}  // namespace paxledger::cli
