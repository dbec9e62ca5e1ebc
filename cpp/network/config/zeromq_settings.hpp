// The entries of the ZeroMQ front, as the section `zeromq` of cluster.yaml or the options of
// `paxledger zeromq` name them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::config {

// tcp://HOST:PORT or ipc://PATH.
struct ZeromqAddress {
  net::Address tcp;      // unset for ipc; the host * has become 0.0.0.0, and localhost 127.0.0.1
  std::string ipc_path;  // absolute, or @NAME in the abstract namespace; it fits a sockaddr_un

  bool operator==(const ZeromqAddress&) const = default;

  [[nodiscard]] bool is_ipc() const { return !ipc_path.empty(); }
  // Whether only programs of this machine can be at the other end.
  [[nodiscard]] bool is_private() const { return is_ipc() || tcp.is_loopback(); }
  // Whether it is private, and no socket file with permissions keeps other users away.
  [[nodiscard]] bool needs_guard() const {
    return is_ipc() ? ipc_path.starts_with('@') : tcp.is_loopback();
  }
  [[nodiscard]] std::string text() const { return is_ipc() ? "ipc://" + ipc_path : tcp.tcp(); }
};

// The key files of an entry with CURVE, as absolute paths. The front reads them when it loads its
// settings. It is the client if `server` is set, and otherwise the server.
struct ZeromqCurve {
  std::filesystem::path secret;   // the front's own key
  std::filesystem::path clients;  // a public key, or a folder of them; empty admits every client
  std::filesystem::path server;   // the public key of the program
  std::string socket;             // with `server`: the program's socket type, such as "PUB"

  bool operator==(const ZeromqCurve&) const = default;

  [[nodiscard]] bool checks_peers() const { return !clients.empty() || !server.empty(); }
};

// One address of the front. No two entries of a front have the same, so it also names the entry.
//
// Invariants of a value that ZeromqEntryText::parse() gave:
//  1. `topic` is a valid name. So are `group` and `subscriber`, of which at most one is set.
//  2. `since` excludes `group`, and `resend` needs `group` or `subscriber`.
//  3. `serves_workers` and `worker_timeout` need `group`.
//  4. The address is private, `curve` checks its peers, or `insecure` is set.
struct ZeromqEntry {
  static constexpr std::uint64_t kResendDefault = 1000;  // the queue of a default socket
  static constexpr std::uint64_t kResendMax = 1'000'000;

  std::string topic;
  ZeromqAddress address;
  bool connects = false;  // The program binds the address. Otherwise the front does.
  std::string group;
  std::string subscriber;
  std::optional<Duration> since;  // how far back a reader without a stored place begins
  std::uint64_t resend = 0;       // messages that count as undelivered despite their receipts
  bool serves_workers = false;    // DEALER and ROUTER sockets get requests here, and send none.
  std::optional<Duration> worker_timeout;  // for a reply; without it, as long as the connection
  std::optional<ZeromqCurve> curve;
  bool insecure = false;

  bool operator==(const ZeromqEntry&) const = default;

  // For messages: "the entry tcp://127.0.0.1:5577 (topic scans)".
  [[nodiscard]] std::string label() const;
};

// An entry as it was typed.
struct ZeromqEntryText {
  enum class Source : std::uint8_t { file, options };  // Messages say `bind`, or `--bind`.

  std::optional<std::string> topic;
  std::optional<std::string> bind;
  std::optional<std::string> connect;
  std::optional<std::string> group;
  std::optional<std::string> subscriber;
  std::optional<std::string> since;
  std::optional<std::string> resend;
  std::optional<std::string> side;
  std::optional<std::string> worker_timeout;
  std::optional<std::string> curve_secret;
  std::optional<std::string> curve_clients;
  std::optional<std::string> curve_server;
  std::optional<std::string> curve_socket;
  bool insecure = false;

  // A relative path starts at `folder`. Errors: configuration, as "found …, expected …";
  // `wrong_key` then gets the key that is to blame.
  [[nodiscard]] Result<ZeromqEntry> parse(Source source, const std::filesystem::path& folder,
                                          std::string_view* wrong_key = nullptr) const;
};

struct ZeromqSettings {
  std::vector<ZeromqEntry> entries;
  std::optional<net::Address> http;   // where the front also serves /status and /metrics
  std::filesystem::path journal_dir;  // absolute; empty for the default
  std::size_t journal_bytes = 0;      // the bound of the journal; 0 for the default
};

struct Configuration;

// Returns the entries that the front of this machine serves. If the cluster has several machines,
// an entry that binds the address of one of them belongs to that one. Others belong to each.
[[nodiscard]] std::vector<ZeromqEntry> zeromq_entries_here(const Configuration& configuration);

}  // namespace paxledger::config
