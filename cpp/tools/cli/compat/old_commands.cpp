#include "tools/cli/compat/old_commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/try.hpp"
#include "client/keys/scan.hpp"
#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct OldKvArguments {
  std::string prefix;
  std::optional<std::uint32_t> node;
  bool full = false;
};

// The keys of one node in their order, a page at a time.
struct NodeKeys {
  client::Scanned scanned;  // without pages if there is a problem
  std::string problem;
  std::vector<kv::ScanItem> items;
  std::size_t at = 0;

  // Returns the next key, or null after the last one. Errors: io.
  Result<const kv::ScanItem*> peek() {
    while (scanned.pages && at == items.size() && !scanned.pages->empty()) {
      ASSIGN_OR_RETURN(page, scanned.pages->pop());
      items = std::move(page.items);
      at = 0;
    }
    return at < items.size() ? &items[at] : static_cast<const kv::ScanItem*>(nullptr);
  }
};

Result<void> list_node_keys(Json identity, NodeKeys& keys, Listing& listing) {
  if (!keys.problem.empty()) {
    identity["error"] = keys.problem;
    listing.add_item(identity);
    return {};
  }
  identity["height"] = keys.scanned.height.value();
  listing.open(identity, "items");
  for (;; ++keys.at) {
    ASSIGN_OR_RETURN(item, keys.peek());
    if (item == nullptr) break;
    Json json;
    set_bytes(json, "key", item->key.view());
    set_bytes(json, "value", item->value.view());
    json["revision"] = item->revision.value();
    listing.add_item(json);
    RETURN_IF_ERROR(listing.flush_if_large());
  }
  listing.close();
  return {};
}

// Prints a row for each key that any node has.
Result<void> list_side_by_side(std::vector<NodeKeys>& nodes, bool full, Listing& listing) {
  const auto cell = [full](const SharedBytes& bytes) {
    return full ? escape(bytes.view()) : shorten(bytes.view(), 24);
  };
  for (;;) {
    std::vector<const kv::ScanItem*> next;
    const kv::ScanItem* lowest = nullptr;
    for (NodeKeys& node : nodes) {
      ASSIGN_OR_RETURN(item, node.peek());
      next.push_back(item);
      if (item != nullptr && (lowest == nullptr || item->key.view() < lowest->key.view())) {
        lowest = item;
      }
    }
    if (lowest == nullptr) return {};
    std::vector<std::string> row{cell(lowest->key)};
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (next[i] == nullptr || next[i]->key.view() != lowest->key.view()) {
        row.emplace_back(nodes[i].problem.empty() ? "-" : "?");
        continue;
      }
      row.push_back(fmt::format("{} (r{})", cell(next[i]->value), next[i]->revision.value()));
      ++nodes[i].at;
    }
    listing.add_row(std::move(row));
    RETURN_IF_ERROR(listing.flush_if_large());
  }
}

Result<ExitCode> show_old_kv(const CommonOptions& options, const OldKvArguments& arguments,
                             Duration deadline) {
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(endpoints, connection.select(arguments.node));
  // --timeout is for a node that is silent, --deadline for the keys of one that is not.
  const auto answers = connection.ask("status", endpoints);
  if (deadline == Duration::zero()) deadline = std::chrono::seconds(5);
  std::vector<NodeKeys> nodes;
  std::vector<std::string> titles{"KEY"};
  bool is_complete = true;
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    NodeKeys& node = nodes.emplace_back();
    if (!answers[i].ok()) {
      node.problem = no_answer_reason(answers[i].error());
    } else if (const auto scanned = client::scan(
                   *connection.client, {.prefix = arguments.prefix, .mode = kv::Consistency::local},
                   {.deadline = deadline, .endpoint = endpoints[i]})) {
      node.scanned = *scanned;
    } else {
      node.problem = no_answer_reason(scanned.error());
    }
    titles.push_back(connection.name(endpoints[i]));
    if (node.problem.empty()) {
      titles.back() += fmt::format(" @{}", node.scanned.height.value());
      continue;
    }
    is_complete = false;
    if (!options.json()) say(titles.back() + ": " + node.problem);
  }
  Listing listing(options);
  listing.open(Json::object(), "nodes");
  listing.add_row(std::move(titles));
  auto listed = options.json() ? Result<void>() : list_side_by_side(nodes, arguments.full, listing);
  for (std::size_t i = 0; options.json() && listed && i < nodes.size(); ++i) {
    listed = list_node_keys(connection.identity(endpoints[i]), nodes[i], listing);
  }
  if (!listed) return listing.fail(listed.error());
  listing.close();
  const ExitCode code = listing.finish();
  return is_complete ? code : ExitCode::other;
}

struct OldLinkArguments {
  std::uint32_t a = 0;
  std::uint32_t b = 0;
  bool one_way = false;
  Duration delay{0};
  Duration jitter{0};
  local_cluster::LinkFaultSetting setting;
};

Result<ExitCode> set_old_link(const CommonOptions& options, const OldLinkArguments& arguments) {
  ASSIGN_OR_RETURN(cluster, cluster_in_use(options));
  local_cluster::LinkFaultSetting setting = arguments.setting;
  setting.from = NodeId(arguments.a);
  setting.to = NodeId(arguments.b);
  setting.delay_ms = 1000 * seconds_of(arguments.delay);
  setting.jitter_ms = 1000 * seconds_of(arguments.jitter);
  if (const auto checked = local_cluster::check(setting); !checked) {
    return Error{ErrorCode::configuration, checked.error().message};
  }
  for (const NodeId node : {setting.from, setting.to}) {
    RETURN_IF_ERROR(local_cluster::check_node(cluster->configuration(), node));
  }
  ASSIGN_OR_RETURN(connection, connect(options));
  if (std::ranges::all_of(node_status(connection), &NodeReport::is_stopped)) {
    return Error{ErrorCode::bad_request, "no node is running; start them with `paxledger up`"};
  }
  std::vector<local_cluster::LinkFaultSetting> directions(arguments.one_way ? 1 : 2, setting);
  if (!arguments.one_way) std::swap(directions.back().from, directions.back().to);
  RETURN_IF_ERROR(cluster->inject(directions));
  return print(options, Json::object(),
               fmt::format("link {} {} {}: {}", arguments.a, arguments.one_way ? "→" : "↔",
                           arguments.b, setting.text()));
}

}  // namespace

void add_old_kv_command(CommandLine& line, std::shared_ptr<const Duration> deadline) {
  const auto arguments = std::make_shared<OldKvArguments>();
  const auto show = [arguments, deadline = std::move(deadline)](const CommonOptions& options) {
    return show_old_kv(options, *arguments, *deadline);
  };
  Command& command = line.add("kv", "Show the keys of all nodes side by side", show);
  command.option("prefix", arguments->prefix, kPrefixHelp).may_be_empty();
  command.option("--node", arguments->node, "Only this node");
  command.option("--full", arguments->full, "Do not cut long keys and values");
}

void add_old_link_command(CommandLine& line) {
  const auto link = std::make_shared<OldLinkArguments>();
  Command& command =
      line.add("fault link", "Replace the faults of a link; cut it unless an option names others",
               set_old_link, link);
  command.option("a", link->a, "A node").required();
  command.option("b", link->b, "Another node").required();
  command.option("--one-way", link->one_way, "Only messages from a to b");
  link->setting.block = true;
  const auto unblock = [link](const std::string&) {
    link->setting.block = false;
    return std::string();
  };
  command.option("--drop", link->setting.drop, "Probability").between(0, 1).check(unblock);
  command.option("--duplicate", link->setting.duplicate, "Probability")
      .between(0, 1)
      .check(unblock);
  command.option("--reorder", link->setting.reorder, "Probability").between(0, 1).check(unblock);
  command.option("--delay", link->delay, "E.g. 50ms").with_unit().check(unblock);
  command.option("--jitter", link->jitter, "Additional random delay, up to this")
      .with_unit()
      .check(unblock);
}

}  // namespace paxledger::cli
