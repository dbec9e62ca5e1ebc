// The clients of release 0.6.0 that use topics at this node (docs/decisions/0160).
//
// Cluster version 6 would refuse them, so the node holds the version back while it has any. A node
// does not learn that a client has gone. So a client counts for kCountsFor after each request,
// which is longer than any of its polls waits.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "core/kv/state_machine.hpp"
#include "network/wire/client/client_messages.hpp"

namespace paxledger::node {

// What keeps a node from serving the topics of cluster version 6.
struct TopicUpgrade {
  enum class Stage : std::uint8_t {
    none,
    listening,   // It has just started, and old clients may be about to reconnect.
    held,        // It has old clients.
    converting,  // The cluster has the version, and converts its topics.
  };
  Stage stage = Stage::none;
  std::vector<std::string> old_clients;  // such as `a publisher to "jobs"`
};

class OldClients {
 public:
  static constexpr Duration kCountsFor = std::chrono::seconds(30);
  static constexpr Duration kListeningTime = std::chrono::seconds(3);
  static constexpr std::size_t kNamesMax = 16;

  // Describes the client if this request shows it to be an old one. Otherwise returns "".
  [[nodiscard]] static std::string recognize(const wire::ClientRequest& request,
                                             const kv::StateMachine& state);
  void note(std::string name, Instant now);

  // Call it once the node accepts clients.
  void listen(Instant now) { listens_until_ = now + kListeningTime; }
  // An operator insists. It lasts for kCountsFor, in which the version rises if it can.
  void ignore(Instant now) { ignores_until_ = now + kCountsFor; }

  [[nodiscard]] bool holds_version(const kv::StateMachine& state, Instant now) const;
  [[nodiscard]] TopicUpgrade upgrade(const kv::StateMachine& state, Instant now) const;

 private:
  std::map<std::string, Instant> counts_until_;  // by name; at most kNamesMax
  Instant any_counts_until_;
  Instant listens_until_;
  Instant ignores_until_;
};

// Errors: bad_request with Reason::client_too_old, if this answer to the watch of an old client has
// new messages. The client would look for their keys, and pass them in silence.
[[nodiscard]] Result<void> check_old_watch(const kv::ChangePage& page,
                                           const kv::StateMachine& state);

}  // namespace paxledger::node
