// What a ZeroMQ front tells about itself. The front fills it in, and its Monitor
// (monitor/monitor.hpp) serves it to `paxledger status`, the console and Prometheus.
//
// Counters start at 0 with the process. docs/reference/http.md describes each field.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::zeromq {

// Why a message was not stored.
enum class MessageRefusal : std::uint8_t {
  too_large,
  too_many_frames,
  incomplete,  // Its connection ended inside it.
};
inline constexpr auto kMessageRefusalNames =
    std::to_array<std::string_view>({"too_large", "too_many_frames", "incomplete"});

// Why the front closed a connection.
enum class PeerRefusal : std::uint8_t {
  not_zmtp,     // HTTP, random bytes, ZMTP 1 or 2, or a later breach of the protocol
  no_greeting,  // within the time for the handshake
  mechanism,    // CURVE or PLAIN
  socket_type,  // PAIR, ROUTER, or a reader that does not fit the entry
  too_many_prefixes,
  too_many_connections,
  silent_worker,
  local_user,  // The program runs as a user of this machine who is not admitted.
};
inline constexpr auto kPeerRefusalNames = std::to_array<std::string_view>(
    {"not_zmtp", "no_greeting", "mechanism", "socket_type", "too_many_prefixes",
     "too_many_connections", "silent_worker", "local_user"});

enum class EntryState : std::uint8_t {
  listening,
  connecting,  // The program that should have bound the address does not answer.
  connected,
  standby,  // Another front holds the lock of this `connect` entry.
};
inline constexpr auto kEntryStateNames =
    std::to_array<std::string_view>({"listening", "connecting", "connected", "standby"});

struct EntryReport {
  std::string address;  // config::ZeromqAddress::text()
  std::string topic;
  std::string group;
  std::string subscriber;
  std::uint64_t resend = 0;
  EntryState state = EntryState::listening;

  std::map<std::string, std::uint64_t> connections;  // by the peer's socket type, such as "PUB"
  std::uint64_t waiting_readers = 0;  // connected, while another reader has the subscriber

  std::uint64_t stored = 0;     // messages that the cluster has confirmed
  std::uint64_t delivered = 0;  // messages that were sent to readers, once for each reader
  // The age of the oldest stored message that a connected reader still waits for; 0 if none does.
  double lag_s = 0;

  std::uint64_t buffered_messages = 0;  // read, and not yet confirmed by the cluster
  std::uint64_t buffered_bytes = 0;     // of these messages
  double buffered_s = 0;                // how long the oldest of these bytes has waited
  bool is_paused = false;               // The front does not read, because its buffer is full.
  std::uint64_t pauses = 0;             // how often is_paused became true

  std::array<std::uint64_t, kMessageRefusalNames.size()> refused_messages{};
  std::array<std::uint64_t, kPeerRefusalNames.size()> refused_peers{};
  // What the last refused peer was, and what would fit: "a PULL socket needs an entry with group".
  std::string last_refusal;

  std::uint64_t gaps = 0;             // how often a reader may have missed messages
  std::vector<std::string> warnings;  // what is wrong now, each as a sentence without a full stop

  void refuse(MessageRefusal reason) { ++refused_messages.at(static_cast<std::size_t>(reason)); }
  void refuse(PeerRefusal reason) { ++refused_peers.at(static_cast<std::size_t>(reason)); }
};

struct Report {
  std::vector<EntryReport> entries;
  // Why the cluster takes no writes of this front now, such as "no majority"; empty if it does.
  std::string cluster_problem;
};

}  // namespace paxledger::zeromq
