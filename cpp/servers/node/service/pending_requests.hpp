// Client requests that have no reply yet.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/sorted_map.hpp"
#include "network/net/clients/connection_id.hpp"

namespace paxledger::node {

// A client names a request by an id that is unique on its connection only. This table gives each
// request a RequestKey that is unique in the process, and finds the client again when the reply is
// ready. The event loop owns it.
//
// Invariants:
//  1. A key is never used twice, and take() returns its request at most once.
//  2. size() <= requests_max; each connection has at most per_connection_max requests.
class PendingRequests {
 public:
  PendingRequests(std::size_t requests_max, std::size_t per_connection_max)
      : requests_max_(requests_max), per_connection_max_(per_connection_max) {}

  struct Request {
    net::ConnectionId connection;
    std::uint64_t id = 0;  // as the client chose it
    bool is_write = false;
    bool is_old_watch = false;  // Its answer must pass check_old_watch().
  };

  // Errors: overloaded.
  [[nodiscard]] Result<RequestKey> add(const Request& request);
  // Returns a new key for a request that is kept elsewhere.
  [[nodiscard]] RequestKey draw_key() { return last_key_ = last_key_.next(); }
  // Removes the request; nothing if the key is not in the table.
  [[nodiscard]] std::optional<Request> take(RequestKey key);
  [[nodiscard]] std::vector<Request> take_all();

  [[nodiscard]] bool contains(RequestKey key) const { return requests_.find(key) != nullptr; }
  [[nodiscard]] std::size_t size() const { return requests_.size(); }
  // Connections with unanswered requests.
  [[nodiscard]] std::size_t connections() const { return per_connection_.size(); }

 private:
  std::size_t requests_max_;
  std::size_t per_connection_max_;
  RequestKey last_key_;
  SortedMap<RequestKey, Request> requests_;
  std::unordered_map<net::ConnectionId, std::size_t> per_connection_;
};

}  // namespace paxledger::node
