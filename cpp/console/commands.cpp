#include "console/commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <limits>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "client/block_reader.hpp"
#include "client/verifier.hpp"
#include "control/local_cluster.hpp"
#include "kv/command.hpp"
#include "kv/proof.hpp"
#include "ledger/block.hpp"
#include "ledger/merkle.hpp"

namespace paxledger::console {
namespace {

constexpr auto kHealTimeout = std::chrono::seconds(30);
constexpr auto kVoteTimeout = std::chrono::seconds(5);
constexpr std::size_t kValueBytesShown = 256;
constexpr std::size_t kOperationBytesMax = std::size_t{1} << 20;
constexpr std::uint64_t kHistoryBlocksAtOnce = 256;
constexpr auto kHistoryTime = std::chrono::milliseconds(500);

// What a command works with.
struct Context {
  const Json& command;
  const config::Configuration& configuration;
  client::Client& db;
  Watcher& watcher;
  const std::atomic<bool>& ended;

  [[nodiscard]] control::LocalCluster cluster() const {
    control::LocalCluster cluster(configuration, {});
    cluster.interrupt_when([&ended = ended] { return ended.load(); });
    return cluster;
  }
};

// Throws std::invalid_argument, as the access to a missing field throws Json::exception.
std::string bytes_of(const Json& command, const char* name) {
  const std::string hex = command.value(name, "");
  std::string bytes;
  for (std::size_t i = 0; i < hex.size(); i += 2) {
    unsigned byte = 0;
    const char* const end = hex.data() + std::min(i + 2, hex.size());
    if (hex.size() % 2 != 0 || std::from_chars(hex.data() + i, end, byte, 16).ptr != end) {
      throw std::invalid_argument(fmt::format("{} is not hexadecimal", name));
    }
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

// --- Nodes and links ----------------------------------------------------------------------------

// The answer of a command that gives nothing back.
Result<Json> done(const Result<void>& result) {
  if (!result) return result.error();
  return Json::object();
}

NodeId to_node(std::uint64_t id) {
  if (id > std::numeric_limits<std::uint32_t>::max()) throw std::invalid_argument("unknown node");
  return NodeId(static_cast<std::uint32_t>(id));
}

NodeId node_of(const Json& command) {
  return to_node(command.at("node").get<std::uint64_t>());
}

using NodeAction = Result<void> (control::LocalCluster::*)(NodeId);

template <NodeAction action>
Result<Json> order_node(const Context& context) {
  control::LocalCluster cluster = context.cluster();
  return done((cluster.*action)(node_of(context.command)));
}

Result<Json> start(const Context& context) {
  control::LocalCluster cluster = context.cluster();
  return done(cluster.start(node_of(context.command)));
}

template <bool votes>
Result<Json> set_vote(const Context& context) {
  control::LocalCluster cluster = context.cluster();
  return done(cluster.set_vote(node_of(context.command), votes, kVoteTimeout));
}

Result<Json> set_links(const Context& context) {
  const Json& fault = context.command.at("fault");
  std::vector<control::LinkFaultSetting> settings;
  using Links = std::vector<std::pair<std::uint64_t, std::uint64_t>>;
  const auto links = context.command.at("links").get<Links>();
  for (const auto& [from, to] : links) {
    settings.push_back({to_node(from), to_node(to), fault.value("block", false),
                        fault.value("drop", 0.0), fault.value("delay_ms", 0.0),
                        fault.value("jitter_ms", 0.0), fault.value("duplicate", 0.0),
                        fault.value("reorder", 0.0)});
  }
  control::LocalCluster cluster = context.cluster();
  return done(cluster.inject(settings));
}

// Starts what was stopped, too.
Result<Json> heal(const Context& context) {
  control::LocalCluster cluster = context.cluster();
  const auto healed = cluster.heal(kHealTimeout);
  const auto started = cluster.up(kHealTimeout);
  // Without a quorum, only what was started now could help.
  const bool was_stopped = !healed && healed.error().code == ErrorCode::no_quorum;
  return done(started && !was_stopped ? healed : started);
}

Result<Json> switch_workload(const Context& context) {
  context.watcher.switch_workload(context.command.at("on").get<bool>());
  return Json::object();
}

// --- Keys ---------------------------------------------------------------------------------------

Result<Json> write(const Context& context, const kv::Operation& operation) {
  const client::Outcome outcome = context.db.execute(operation).get();
  if (outcome.code == ErrorCode::not_found) return Json{{"found", false}};
  if (!outcome.ok()) return outcome.error();
  return Json{{"found", true}, {"revision", outcome.revision.value()}};
}

Result<Json> put(const Context& context) {
  const std::string key = bytes_of(context.command, "key");
  const std::string value = bytes_of(context.command, "value");
  kv::Put operation{key, value};
  if (context.command.contains("revision")) {
    operation.if_revision = Revision(context.command.at("revision").get<std::uint64_t>());
  }
  return write(context, operation);
}

Result<Json> remove(const Context& context) {
  const std::string key = bytes_of(context.command, "key");
  return write(context,
               kv::Remove{key, Revision(context.command.value("revision", std::uint64_t{0}))});
}

Result<Json> get(const Context& context) {
  const client::Outcome outcome = context.db.get(bytes_of(context.command, "key")).get();
  if (outcome.code == ErrorCode::not_found) return Json::object();
  if (!outcome.ok()) return outcome.error();
  return Json{{"value", to_hex(outcome.value.view())}, {"revision", outcome.revision.value()}};
}

// Asks for the keys each time, since the page changes the voters.
Result<Json> verify(const Context& context) {
  const auto verifier = std::make_shared<client::Verifier>(context.db);
  const auto proven = verifier->get(bytes_of(context.command, "key"));
  if (!proven) return proven.error();
  const auto proof = kv::decode_proof(proven->page.proof.view());
  if (!proof) return proof.error();
  return Json{{"height", proven->checkpoint.height.value()},
              {"state", proven->checkpoint.state.hex()},
              {"note", proven->note},
              {"tree", to_hex(proof->tree)}};
}

// Counts only the keys of the pages that it reads anyway.
Result<Json> scan(const Context& context) {
  const auto limit = context.command.value("limit", std::size_t{20});
  const std::string prefix = bytes_of(context.command, "prefix");
  std::string after = bytes_of(context.command, "after");
  Json entries = Json::array();
  std::size_t count = 0;
  bool has_unread = true;
  while (has_unread && count <= limit) {  // a page of long values may have one
    const auto page = context.db.scan(prefix, after).get();
    if (!page) return page.error();
    for (const kv::ScanItem& item : page->items) {
      if (entries.size() == limit) break;
      entries.push_back({{"key", to_hex(item.key.view())},
                         {"value", to_hex(item.value.view().substr(0, kValueBytesShown))},
                         {"value_bytes", item.value.size()},
                         {"revision", item.revision.value()}});
    }
    count += page->items.size();
    has_unread = page->more;
    if (has_unread) after = page->items.back().key.view();
  }
  Json answer{{"entries", std::move(entries)}, {"more", count > limit}};
  if (context.command.value("count", false)) {
    answer["count"] = count;
    answer["counted_all"] = !has_unread;
  }
  return answer;
}

// The changes of a key in a block, the newest first.
void add_changes(const ledger::Block& block, const std::string& key, std::vector<Json>& changes) {
  const auto commands = *ledger::split_ops(block.ops.view(), block.header.op_count);
  for (const std::string_view bytes : commands) {
    const auto command = kv::parse_command(bytes);
    if (!command) continue;
    kv::for_each_access(command->operation, [&](const kv::KeyAccess& access) {
      if (access.kind == kv::KeyAccess::Kind::read || access.key != key) return;
      changes.push_back({{"height", block.header.height.value()},
                         {"time", block.header.proposal.timestamp.microseconds() / 1000},
                         {"kind", access.kind == kv::KeyAccess::Kind::remove ? "delete" : "put"},
                         {"value", to_hex(access.value.substr(0, kValueBytesShown))}});
      if (access.if_revision) changes.back()["if_revision"] = access.if_revision->value();
    });
  }
}

// Searches older and older blocks until something is found or the time is over.
Result<Json> history(const Context& context) {
  const std::string key = bytes_of(context.command, "key");
  const auto until = std::chrono::steady_clock::now() + kHistoryTime;
  auto below = context.command.value("below", std::uint64_t{0});
  if (below == 0) {
    const client::Outcome newest = context.db.get(key).get();  // sees all acknowledged writes
    if (!newest.ok() && newest.code != ErrorCode::not_found) return newest.error();
    below = newest.height.value() + 1;
  }
  std::vector<Json> found;
  std::uint64_t blocks = kHistoryBlocksAtOnce;
  while (below > 1 && found.empty() && std::chrono::steady_clock::now() < until) {
    const std::uint64_t first = below - std::min(below - 1, blocks);
    const auto add = [&](const ledger::Block& block) -> Result<void> {
      add_changes(block, key, found);
      return {};
    };
    const auto read = client::read_blocks(context.db, {}, Height(first), Height(below - 1), add);
    if (!read && read.error().code == ErrorCode::pruned && blocks > 1) {
      blocks /= 2;  // the newer ones may be left
      found.clear();
      continue;
    }
    if (!read) return read.error();
    below = first;
  }
  std::reverse(found.begin(), found.end());
  return Json{{"changes", found}, {"below", below}};
}

Result<Json> block(const Context& context) {
  const Height height(context.command.at("height").get<std::uint64_t>());
  Json answer;
  const auto add = [&](const ledger::Block& block) -> Result<void> {
    answer = {{"header", to_hex(ledger::encode_header(block.header))},
              {"hash", block.hash.hex()},
              {"operations", Json::array()}};
    std::size_t bytes = 0;
    const auto commands = *ledger::split_ops(block.ops.view(), block.header.op_count);
    for (const std::string_view command : commands) {
      bytes += command.size();
      answer["operations"].push_back(bytes <= kOperationBytesMax
                                         ? Json(to_hex(command))
                                         : Json{{"leaf", ledger::merkle_leaf(command).hex()}});
    }
    return {};
  };
  const auto read = client::read_blocks(context.db, {}, height, height, add);
  if (!read) return read.error();
  return answer;
}

// --- All commands -------------------------------------------------------------------------------

struct Action {
  Result<Json> (*run)(const Context&);
  bool only_reads = false;
};

const std::map<std::string, Action>& actions() {
  using control::LocalCluster;
  static const std::map<std::string, Action> all = {
      {"kill", {order_node<&LocalCluster::kill>}},
      {"pause", {order_node<&LocalCluster::pause>}},
      {"resume", {order_node<&LocalCluster::resume>}},
      {"restart", {order_node<&LocalCluster::restart>}},
      {"start", {start}},
      {"add_voter", {set_vote<true>}},
      {"remove_voter", {set_vote<false>}},
      {"links", {set_links}},
      {"heal", {heal}},
      {"workload", {switch_workload}},
      {"put", {put}},
      {"delete", {remove}},
      {"get", {get, true}},
      {"verify", {verify, true}},
      {"scan", {scan, true}},
      {"history", {history, true}},
      {"block", {block, true}},
  };
  return all;
}

}  // namespace

Json Commands::run(const Json& command, bool read_only) {
  try {
    const auto name = command.at("action").get<std::string>();
    const auto action = actions().find(name);
    if (action == actions().end()) return {{"error", "unknown action: " + name}};
    if (read_only && !action->second.only_reads) return {{"error", "this page can only watch"}};
    auto answer = action->second.run({command, configuration_, db_, watcher_, ended_});
    if (!answer) return {{"error", answer.error().message}};
    return std::move(*answer);
  } catch (const Json::exception& error) {
    return {{"error", std::string("invalid command: ") + error.what()}};
  } catch (const std::invalid_argument& error) {
    return {{"error", error.what()}};
  }
}

}  // namespace paxledger::console
