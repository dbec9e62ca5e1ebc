// The links to all endpoints: which one a request takes, and when lost ones are dialled again.
//
// Endpoints are indices into Options::endpoints. A request walks through them in Options::order.
// Thousands of clients may lose the same node, so they dial it again only when they need it.
//
// Invariants:
//  1. The number of links never changes, and each stays at its address.
//  2. after() leads through all endpoints before it returns to the first.
//  3. choose() gives a request with `only_endpoint` no other endpoint.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/prng.hpp"
#include "client/transport/dispatch/link.hpp"

namespace paxledger::client {

class Links {
 public:
  // `has_key`: whether the client shows a key in its handshakes.
  Links(const Options& options, bool has_key);

  [[nodiscard]] Link& operator[](std::size_t endpoint) { return links_[endpoint]; }
  [[nodiscard]] const Link& operator[](std::size_t endpoint) const { return links_[endpoint]; }
  [[nodiscard]] std::size_t size() const { return links_.size(); }
  [[nodiscard]] auto begin() { return links_.begin(); }
  [[nodiscard]] auto end() { return links_.end(); }
  [[nodiscard]] auto begin() const { return links_.begin(); }
  [[nodiscard]] auto end() const { return links_.end(); }
  [[nodiscard]] bool has_key() const { return has_key_; }

  [[nodiscard]] std::size_t first() const { return first_; }
  [[nodiscard]] std::size_t after(std::size_t endpoint) const { return next_[endpoint]; }
  // Returns the first node from the request's `next_endpoint` on that may answer it.
  [[nodiscard]] std::optional<std::size_t> choose(const Request& request,
                                                  Clock::time_point now) const;
  // Gives `to` the requests for `from` that were not sent yet.
  void hand_over(std::size_t from, std::size_t to, RequestTable& requests);

  [[nodiscard]] std::size_t count_down() const;
  [[nodiscard]] bool are_all_down() const;
  [[nodiscard]] bool has_polls() const;
  // Returns the first link whose node is not of Options::cluster, or null.
  [[nodiscard]] const Link* find_other_cluster() const;
  void redial_lost();

  // A node has failed to serve a request. If such trouble lasts, the lost nodes are dialled.
  void note_trouble(Prng& prng, Clock::time_point now);
  [[nodiscard]] bool is_troubled(Clock::time_point now) const { return now < troubled_until_; }

  void check_invariants(const RequestTable& requests) const;

 private:
  std::vector<Link> links_;
  std::vector<std::size_t> next_;  // by endpoint, the one that follows it
  std::size_t first_ = 0;
  bool has_key_;
  Clock::time_point troubled_until_;
  std::optional<Clock::time_point> redial_at_;  // Trouble from then on dials the lost nodes.
};

}  // namespace paxledger::client
