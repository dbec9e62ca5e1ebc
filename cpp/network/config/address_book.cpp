#include "network/config/address_book.hpp"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <stdexcept>

#include "base/os/replace_file.hpp"

namespace paxledger::config {
namespace {

constexpr auto kAddressFields = {&NodeEntry::peer, &NodeEntry::client, &NodeEntry::http};

// Throws std::runtime_error, as yaml-cpp does.
NodeEntry noted_entry(const YAML::Node& yaml) {
  const auto address = [&](const char* key) {
    auto parsed = net::parse_address(yaml[key].as<std::string>());
    if (!parsed) throw std::runtime_error(parsed.error().message);
    return std::move(*parsed);
  };
  return {NodeId(yaml["id"].as<std::uint32_t>()), address("peer"), address("client"),
          address("http"), yaml["key"].as<std::string>()};
}

// `node` with those addresses of `one` that differ in `other`.
NodeEntry with_differences(NodeEntry node, const NodeEntry& one, const NodeEntry& other) {
  for (const auto field : kAddressFields) {
    if (one.*field != other.*field) node.*field = one.*field;
  }
  return node;
}

bool have_same_members(const std::vector<NodeEntry>& one, const std::vector<NodeEntry>& other) {
  return std::equal(
      one.begin(), one.end(), other.begin(), other.end(),
      [](const NodeEntry& a, const NodeEntry& b) { return a.id == b.id && a.key == b.key; });
}

// For a file of which nobody knows whether it was edited or is outdated.
std::vector<std::string> ignored_addresses(const std::vector<NodeEntry>& written,
                                           const std::vector<NodeEntry>& used) {
  std::vector<std::string> warnings;
  for (const NodeEntry& node : written) {
    const NodeEntry* const other = find_node(used, node.id);
    if (other == nullptr || other->key != node.key || *other == node) continue;
    warnings.push_back("the addresses of node " + std::to_string(node.id.value()) +
                       " do not count, because the cluster keeps a newer list, which has " +
                       other->text() + ". To change them, run `" + node.move_command() +
                       "`; to keep them, copy them into this file");
  }
  return warnings;
}

}  // namespace

std::string NodeEntry::text() const {
  return "{id: " + std::to_string(id.value()) + ", peer: \"" + peer.text() + "\", client: \"" +
         client.text() + "\", http: \"" + http.text() + "\", key: \"" + key + "\"}";
}

std::string NodeEntry::move_command() const {
  std::string command = "paxledger member move " + std::to_string(id.value()) + "=" + peer.host;
  if (peer.port != 7201) command += " --peer-port " + std::to_string(peer.port);
  if (client.port != 7101) command += " --client-port " + std::to_string(client.port);
  if (http.port != 7301) command += " --http-port " + std::to_string(http.port);
  return command;
}

const NodeEntry* find_node(const std::vector<NodeEntry>& nodes, NodeId id) {
  const auto entry = std::find_if(nodes.begin(), nodes.end(),
                                  [&](const NodeEntry& each) { return each.id == id; });
  return entry == nodes.end() ? nullptr : &*entry;
}

Result<AddressBook> AddressBook::read(const std::filesystem::path& file) {
  AddressBook book;
  std::error_code ignored;
  if (!std::filesystem::exists(file, ignored)) return book;
  try {
    const YAML::Node root = YAML::LoadFile(file.string());
    if (root.IsNull()) return book;
    book.seen_version = root["seen_version"].as<std::uint64_t>();
    for (const auto& each : root["seen"]) book.seen.push_back(noted_entry(each));
    for (const auto& each : root["moves"]) {
      book.moves.push_back({noted_entry(each["from"]), noted_entry(each["to"])});
    }
  } catch (const std::runtime_error& failure) {
    return Error{ErrorCode::configuration,
                 "cannot read " + file.string() + " (" + failure.what() +
                     "). If it is damaged, delete it, and repeat the last `paxledger member move`"};
  }
  return book;
}

Result<void> AddressBook::write(const std::filesystem::path& file) const {
  std::string text = "# Paxledger writes this file. `paxledger member move` changes addresses.\n";
  text += "seen_version: " + std::to_string(seen_version) + "\nseen:\n";
  for (const NodeEntry& node : seen) text += "  - " + node.text() + "\n";
  text += "moves:\n";
  for (const Move& move : moves) {
    text += "  - from: " + move.from.text() + "\n    to: " + move.to.text() + "\n";
  }
  return os::replace_file(file, text);
}

NodeEntry AddressBook::moved(NodeEntry node) const {
  for (const Move& move : moves) {
    if (move.from == node) node = move.to;
  }
  return node;
}

std::vector<NodeEntry> AddressBook::moved(std::vector<NodeEntry> nodes) const {
  for (NodeEntry& node : nodes) node = moved(node);
  return nodes;
}

void AddressBook::add(const NodeEntry& from, const NodeEntry& to) {
  const Move move{from, to};
  if (from != to && (moves.empty() || moves.back() != move)) moves.push_back(move);
}

std::vector<Move> AddressBook::settle(const std::vector<NodeEntry>& replicated) {
  std::vector<Move> open;
  std::vector<Move> settled;
  for (const Move& move : moves) {
    const NodeEntry* const node = find_node(replicated, move.from.id);
    (node != nullptr && moved(*node) != *node ? open : settled).push_back(move);
  }
  moves = std::move(open);
  return settled;
}

std::vector<std::string> AddressBook::take_edits(const std::vector<NodeEntry>& written,
                                                 std::uint64_t written_version,
                                                 const std::vector<NodeEntry>& listed,
                                                 std::uint64_t listed_version) {
  const bool is_outdated = written_version < listed_version;
  if (is_outdated && (seen.empty() || written_version != seen_version)) {
    auto warnings = ignored_addresses(written, moved(listed));
    if (warnings.empty()) {
      seen = written;
      seen_version = written_version;
    }
    return warnings;
  }
  for (NodeEntry& old : seen) {
    const NodeEntry* const edited = find_node(written, old.id);
    const NodeEntry* const node = find_node(listed, old.id);
    if (edited == nullptr || node == nullptr || *edited == old) continue;
    const NodeEntry used = moved(*node);
    const NodeEntry wanted = with_differences(used, *edited, old);
    // The list of this machine may have the edit already, and the replicated one not.
    add(moved(with_differences(*node, old, *edited)), wanted);
    add(used, wanted);
    old = with_differences(old, *edited, old);
  }
  if (is_outdated && !have_same_members(written, seen) && !have_same_members(written, listed)) {
    return {
        "the edit of nodes or keys does not count, because the cluster keeps the list of its "
        "nodes. "
        "Undo it, and use `paxledger member add`, `remove`, `replace` or `renew-key`"};
  }
  seen = written;
  seen_version = written_version;
  return {};
}

}  // namespace paxledger::config
