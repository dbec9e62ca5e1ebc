// The configuration of a cluster, as cluster.yaml says it. docs/reference/configuration.md lists
// every key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/tuning.hpp"
#include "network/config/address_book.hpp"
#include "network/config/disk_reserve.hpp"
#include "network/config/etcd_settings.hpp"
#include "network/config/mirror_settings.hpp"
#include "network/config/sites.hpp"
#include "network/config/warning.hpp"
#include "network/config/zeromq_settings.hpp"
#include "network/net/sockets/local_users.hpp"

namespace paxledger::config {

// Settings of the daemon around the replica; those of the replica are in base/tuning.hpp.
struct ServiceSettings {
  std::size_t client_outstanding = 8192;  // unanswered requests of one connection
  std::size_t log_segment_bytes = std::size_t{16} << 20;
  std::size_t block_file_bytes = std::size_t{64} << 20;
  std::size_t data_bytes = 0;     // 0: from the memory that the process may use
  std::size_t message_bytes = 0;  // 0: from the space on the disk
  DiskReserve disk_reserve;       // A mirror has MirrorSettings::reserve instead.
};

// Which blocks a node keeps: all, unless there is a limit.
struct HistorySettings {
  std::optional<Duration> age_max;
  std::optional<std::uint64_t> bytes_max;
  std::filesystem::path archive_dir;  // absolute; empty: pruned files are deleted
  // How often the node reads and checks all its files; empty: never.
  std::optional<Duration> scrub_interval = std::chrono::days(7);
};

// Invariants of a value that read_configuration gave:
//  1. nodes has 1 … 9 entries, sorted by id, without a repeated id or address.
//  2. All nodes have keys, or none has. Without keys every address is on the loopback interface.
//  3. timing.election_timeout >= 3 × timing.heartbeat_interval.
struct Configuration {
  std::filesystem::path file;      // absolute
  std::string cluster;             // the name
  ClusterId cluster_id;            // of that name
  std::filesystem::path data_dir;  // absolute; a relative one counts from the file's folder
  std::vector<NodeEntry> nodes;
  // The file has only their number, and perhaps no name (network/config/counted_nodes.hpp).
  bool has_counted_nodes = false;
  // Rises with each command that changes the nodes of a secured cluster. They are replicated
  // then, and each node keeps the newest in nodes_file(); that of the highest version counts.
  std::uint64_t nodes_version = 0;
  // The nodes that the file itself lists. `nodes` may be newer, or have moved.
  std::vector<NodeEntry> written_nodes;
  std::uint64_t written_version = 0;
  std::vector<NodeId> written_order;  // their ids, in the order of the file
  AddressBook book;                   // `nodes` has its moves
  bool is_book_changed = false;       // it differs from book_file(), by an edit of this file
  std::string listen;  // the host where this machine's nodes listen for peers and clients, or empty
  std::string secret_key;  // of the user whose credentials the file is; empty otherwise
  Timing timing;
  Limits limits;
  ServiceSettings service;
  HistorySettings history;
  EtcdSettings etcd;
  std::optional<MirrorSettings> mirror;
  ZeromqSettings zeromq;
  net::LocalUsers local_users;
  std::uint8_t work_bits = 0;
  std::optional<Version> cluster_version;  // the cluster rises no higher
  bool fault_injection = false;
  Sites sites;
  std::set<NodeId> preferred_leaders;  // A node looks only for its own id.
  std::string bind;  // where this process listens, of `paxledgerd --bind`; empty: at its addresses
  std::vector<Warning> warnings;

  // Whether `restore` or `recover` is still writing the data
  // (operations/backup/restore/new_cluster.hpp).
  static constexpr const char* kIncompleteSuffix = ".incomplete";
  [[nodiscard]] bool is_incomplete() const { return file.extension() == kIncompleteSuffix; }

  // Null if no node has this id.
  [[nodiscard]] const NodeEntry* find(NodeId id) const;
  // The node with the addresses where it listens. For a name, which may stand for other addresses
  // tomorrow, that is all of the machine. Precondition: it exists.
  [[nodiscard]] NodeEntry listening(NodeId id) const;
  // Where a client on this machine finds the node: a translated address may not work from inside.
  // Precondition: it exists.
  [[nodiscard]] Address client_address(NodeId id) const;
  // Null if no node has this public key.
  [[nodiscard]] const NodeEntry* find_key(std::string_view key) const;
  // "node 3" for the public key of that node; any other user of a kv::Outcome as it is.
  [[nodiscard]] std::string user_name(const std::string& user) const;
  [[nodiscard]] std::filesystem::path node_directory(NodeId id) const;  // data_dir/node-ID
  // archive_dir/node-ID, or empty.
  [[nodiscard]] std::filesystem::path archive_directory(NodeId id) const;
  [[nodiscard]] std::filesystem::path nodes_file() const { return data_dir / "nodes.yaml"; }
  [[nodiscard]] std::filesystem::path book_file() const { return data_dir / "addresses.yaml"; }
  // Where the ZeroMQ front of this machine serves its report.
  [[nodiscard]] std::filesystem::path zeromq_socket() const { return data_dir / "zeromq.sock"; }
  // The cluster and its nodes as a configuration, without any secret.
  [[nodiscard]] std::string nodes_text() const;
  [[nodiscard]] bool has_keys() const { return !nodes.front().key.empty(); }
  [[nodiscard]] std::filesystem::path secret_key_file(NodeId id) const;  // data_dir/node-ID.key
  // Errors: configuration (not there, or open to other users).
  [[nodiscard]] Result<std::string> read_secret_key(NodeId id) const;
  // That in data_dir/http.token, which `address` asks for; empty if it asks for none. Errors:
  // configuration (not there, although the address is not on loopback; or open to other users).
  [[nodiscard]] Result<std::string> read_http_token(const Address& address) const;
  [[nodiscard]] std::vector<NodeId> node_ids() const;
  // Indices into `nodes`, in the order of the file. Nodes that the file lacks come last.
  [[nodiscard]] std::vector<std::size_t> order_of_nodes() const;
  // The nodes of this machine: with keys, those whose secret key is here.
  [[nodiscard]] std::vector<NodeId> nodes_here() const;
  [[nodiscard]] std::vector<NodeId> peers_of(NodeId id) const;
};

// With the nodes of nodes_file(), if they are newer, and the moves of book_file(). Errors:
// configuration, as "file:line:column: what was found, what was expected".
[[nodiscard]] Result<Configuration> read_configuration(const std::filesystem::path& file);

// The same of bytes that were read already, such as from a pipe. `file` names them, and anchors a
// relative data_dir.
[[nodiscard]] Result<Configuration> read_configuration(const std::filesystem::path& file,
                                                       std::string_view bytes);

// Without nodes_file() and book_file(). Counted nodes get provisional ports, and no name is drawn.
[[nodiscard]] Result<Configuration> parse_configuration(std::string_view bytes,
                                                        const std::filesystem::path& file);

// The name of a cluster or a user has 1 to 64 letters, digits, '-', '_' and '.'.
[[nodiscard]] bool is_plain_name(std::string_view name);

}  // namespace paxledger::config
