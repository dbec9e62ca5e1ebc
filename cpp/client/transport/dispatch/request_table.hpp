// The requests that a dispatcher has under way, and what its parts share to send their own.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/transport/request.hpp"
#include "network/wire/client/client_codec.hpp"

namespace paxledger::client {

// A node that works through earlier requests gets at most this many attempt timeouts.
inline constexpr int kBusyNodeFactor = 4;

// Numbers the calls and the client's own questions alike, since a reply names only the id.
class RequestIds {
 public:
  [[nodiscard]] std::uint64_t next() { return ++last_; }

 private:
  std::uint64_t last_ = 0;
};

// Requests by id. Any request that ends may end others, so a caller that acts on several collects
// their ids first, and looks each one up again.
class RequestTable {
 public:
  using Map = std::unordered_map<std::uint64_t, Request>;
  using Entry = Map::node_type;  // moves between tables without an allocation

  Request& add(std::uint64_t id, Request&& request) {
    return map_.emplace(id, std::move(request)).first->second;
  }
  void insert(Entry entry) { map_.insert(std::move(entry)); }
  // Returns an empty entry if there is no such request.
  [[nodiscard]] Entry extract(std::uint64_t id) { return map_.extract(id); }

  [[nodiscard]] Request& at(std::uint64_t id) { return map_.at(id); }
  // Returns null if there is no such request.
  [[nodiscard]] Request* find(std::uint64_t id) {
    const auto found = map_.find(id);
    return found == map_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] const Request* find(std::uint64_t id) const {
    const auto found = map_.find(id);
    return found == map_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] bool contains(std::uint64_t id) const { return map_.contains(id); }
  [[nodiscard]] bool empty() const { return map_.empty(); }
  [[nodiscard]] std::size_t size() const { return map_.size(); }

  // Returns the ids of the matching requests, in the order of the calls.
  template <class Predicate>
  [[nodiscard]] std::vector<std::uint64_t> ids_where(const Predicate& matches) const {
    std::vector<std::uint64_t> ids;
    for (const auto& [id, request] : map_) {
      if (matches(request)) ids.push_back(id);
    }
    std::sort(ids.begin(), ids.end());
    return ids;
  }

  // Iteration has no particular order.
  [[nodiscard]] auto begin() { return map_.begin(); }
  [[nodiscard]] auto end() { return map_.end(); }
  [[nodiscard]] auto begin() const { return map_.begin(); }
  [[nodiscard]] auto end() const { return map_.end(); }

 private:
  Map map_;
};

[[nodiscard]] inline bool is_queued_at(const Request& request, std::size_t endpoint) {
  return request.phase == Phase::queued && request.endpoint == endpoint;
}

// Whether the newest attempt of the request waits for this node.
[[nodiscard]] inline bool is_sent_to(const Request& request, std::size_t endpoint) {
  return request.phase == Phase::sent && request.endpoint == endpoint;
}

// Moves a part's own request into the packet, if there is one. Returns false if the packet is full.
template <class Message>
[[nodiscard]] bool move_into(wire::RequestWriter& packet, std::optional<Message>& unsent) {
  if (unsent && !packet.add(*unsent)) return false;
  unsent.reset();
  return true;
}

}  // namespace paxledger::client
