// What a ZeroMQ front tells about itself. The front fills it in, its Monitor (monitor/monitor.hpp)
// serves it as /status, and `paxledger status` reads it back into the same struct.
//
// Counters start at 0 with the process. docs/reference/http.md describes each field.
#pragma once

#include <sys/types.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::zeromq {

// Counts by name. A name whose count is 0 is left out.
using Counts = std::map<std::string, std::uint64_t>;
[[nodiscard]] std::uint64_t sum_of(const Counts& counts);
// Adds those of the names that are left out, for a page that lists them all.
[[nodiscard]] Counts with_zeros(Counts counts, std::span<const std::string_view> names);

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
  mechanism,    // not that of the entry
  socket_type,  // PAIR, or a socket that does not fit the entry
  too_many_prefixes,
  too_many_connections,
  silent_worker,
  local_user,  // The program runs as a user of this machine who is not admitted.
  wrong_key,   // The CURVE handshake has failed, or the program's key is not admitted.
  heartbeat,   // The time to live of its last PING has passed.
};
inline constexpr auto kPeerRefusalNames = std::to_array<std::string_view>(
    {"not_zmtp", "no_greeting", "mechanism", "socket_type", "too_many_prefixes",
     "too_many_connections", "silent_worker", "local_user", "wrong_key", "heartbeat"});

enum class EntryState : std::uint8_t {
  listening,
  connecting,  // The program that should have bound the address does not answer.
  connected,
  standby,  // Another front holds the lock of this `connect` entry.
  removed,  // The settings no longer have the entry, but its journal has messages to store.
  unknown,  // A later release has sent a state that this one lacks.
};
inline constexpr auto kEntryStateNames = std::to_array<std::string_view>(
    {"listening", "connecting", "connected", "standby", "removed", "unknown"});

[[nodiscard]] constexpr std::string_view to_string(MessageRefusal reason) {
  return kMessageRefusalNames.at(static_cast<std::size_t>(reason));
}
[[nodiscard]] constexpr std::string_view to_string(PeerRefusal reason) {
  return kPeerRefusalNames.at(static_cast<std::size_t>(reason));
}
[[nodiscard]] constexpr std::string_view to_string(EntryState state) {
  return kEntryStateNames.at(static_cast<std::size_t>(state));
}

struct EntryReport {
  std::string address;  // config::ZeromqAddress::text()
  std::string topic;
  std::string group;
  std::string subscriber;
  std::uint64_t resend = 0;
  bool serves_workers = false;
  bool has_curve = false;
  EntryState state = EntryState::listening;

  Counts connections;                 // by the peer's socket type, such as "PUB"
  std::uint64_t waiting_readers = 0;  // connected, while another reader has the subscriber
  std::uint64_t lost_links = 0;  // readers that were given up, because their machine was silent
  // How many connections of readers in a row have ended without finishing a message.
  std::uint64_t circles = 0;

  std::uint64_t stored = 0;     // messages that the cluster has confirmed
  std::uint64_t delivered = 0;  // messages that were sent to readers, once for each reader
  // The age of the oldest stored message that a connected reader still waits for; 0 if none does.
  double lag_s = 0;

  std::uint64_t buffered_messages = 0;  // read, and not yet confirmed by the cluster
  std::uint64_t buffered_bytes = 0;     // of these messages
  double buffered_s = 0;                // how long the oldest of these bytes has waited
  bool is_paused = false;               // The front does not read, because its journal is full.
  std::uint64_t pauses = 0;             // how often is_paused became true
  std::uint64_t damaged_messages = 0;   // that the journal had, and could not read again

  Counts refused_messages;  // by MessageRefusal
  Counts refused_peers;     // by PeerRefusal
  // What the last refused peer was, and what would fit: "a PULL socket needs an entry with group".
  std::string last_refusal;

  std::uint64_t gaps = 0;             // how often a reader may have missed messages
  std::vector<std::string> warnings;  // what is wrong now, each as a sentence without a full stop

  // The time since the last event of each kind, if there was one. The Monitor sets these.
  std::optional<double> refused_message_age_s;
  std::optional<double> refused_peer_age_s;
  std::optional<double> gap_age_s;

  // Whether a program with one of these socket types is connected.
  [[nodiscard]] bool has_socket(std::initializer_list<const char*> types) const;
  // Whether the reader of the subscriber is here, and has had all messages. With `resend`, its
  // stored place stays behind all the same, and grows old on a quiet topic.
  [[nodiscard]] bool is_caught_up() const;
};

struct Report {
  // What all entries together have read, and the cluster has not confirmed.
  struct Held {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
    double oldest_s = 0;
  };

  std::string version;  // of the program
  pid_t pid = 0;
  std::vector<EntryReport> entries;
  // Why the cluster takes no writes of this front now, such as "no majority"; empty if it does.
  std::string cluster_problem;

  // The folder that keeps the buffered messages. It is empty for a front of 0.6.0, which has the
  // only copy of them in its memory.
  std::string journal_dir;
  std::uint64_t journal_bytes = 0;      // that its files take
  std::uint64_t journal_bytes_max = 0;  // its bound
  std::string journal_problem;          // why it takes no messages, or what is damaged; or empty

  // How often the front has read its settings again, with or without success.
  std::uint64_t reloads = 0;
  std::string reload_problem;  // why the last of these has changed nothing; empty after a success

  // The Monitor sets these three.
  double uptime_s = 0;
  double age_s = 0;         // of the other numbers
  bool is_stalled = false;  // The event loop stands still.

  [[nodiscard]] Held held() const;

  // Returns one line. Bytes that are not UTF-8 become U+FFFD.
  [[nodiscard]] std::string json() const;
  // Returns nothing unless the text is a JSON object with `entries`, and each known field has its
  // type. For other releases, it skips unknown fields, and gives missing ones their defaults.
  [[nodiscard]] static std::optional<Report> parse(std::string_view text);
};

}  // namespace paxledger::zeromq
