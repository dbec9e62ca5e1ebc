// Changes of addresses that this machine knows, and the replicated list of nodes may not yet.
//
// Nodes that have all moved cannot change the list, since they need each other's addresses for it.
// So each machine notes the moves, and applies them to every list until the list has them
// (docs/decisions/0029).
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::config {

using net::Address;

struct NodeEntry {
  NodeId id;
  Address peer;     // for other nodes
  Address client;   // for clients
  Address http;     // for /metrics and the like
  std::string key;  // public; empty in an unsecured cluster

  bool operator==(const NodeEntry&) const = default;

  [[nodiscard]] std::string text() const;  // as a YAML mapping
  // The command that gives the node these addresses.
  [[nodiscard]] std::string move_command() const;
};

// Null if no node has this id.
[[nodiscard]] const NodeEntry* find_node(const std::vector<NodeEntry>& nodes, NodeId id);

// Applies to an entry that equals `from`, so it never undoes a later move or a replacement.
struct Move {
  NodeEntry from;
  NodeEntry to;  // with the same id and key

  bool operator==(const Move&) const = default;
};

// The content of data/addresses.yaml.
struct AddressBook {
  // The nodes of cluster.yaml when it was read last. They tell an edit from an outdated list.
  std::vector<NodeEntry> seen;
  std::uint64_t seen_version = 0;
  std::vector<Move> moves;  // the oldest first

  bool operator==(const AddressBook&) const = default;

  // Empty if there is no such file. Errors: configuration.
  [[nodiscard]] static Result<AddressBook> read(const std::filesystem::path& file);
  // Durably. Errors: io.
  [[nodiscard]] Result<void> write(const std::filesystem::path& file) const;

  [[nodiscard]] NodeEntry moved(NodeEntry node) const;
  [[nodiscard]] std::vector<NodeEntry> moved(std::vector<NodeEntry> nodes) const;
  void add(const NodeEntry& from, const NodeEntry& to);
  // Drops and returns the moves of each node that they do not change in the replicated list.
  std::vector<Move> settle(const std::vector<NodeEntry>& replicated);

  // Adds a move for each address that was edited in cluster.yaml, which has the nodes `written`.
  // `listed` is the newest list on this machine, and may be the same. Returns a warning for each
  // edit that does not count.
  std::vector<std::string> take_edits(const std::vector<NodeEntry>& written,
                                      std::uint64_t written_version,
                                      const std::vector<NodeEntry>& listed,
                                      std::uint64_t listed_version);
};

}  // namespace paxledger::config
