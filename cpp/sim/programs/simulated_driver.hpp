// Moves the real client::Dispatcher in virtual time, as client::SocketDriver does with sockets.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "client/transport/dispatcher.hpp"
#include "client/transport/driver.hpp"
#include "sim/programs/connection.hpp"
#include "sim/programs/node_server.hpp"
#include "sim/programs/simulated_host.hpp"

namespace paxledger::sim {

// A driver must live until the end of the run.
class SimulatedDriver final : public client::Driver {
 public:
  // `servers` has one server for each endpoint of the options. `key` is the client's public key.
  SimulatedDriver(Environment& environment, SimulatedHost& host, const client::Options& options,
                  const std::vector<NodeServer*>& servers, const std::string& key);

  [[nodiscard]] bool submit(client::Request& request) override;
  void begin_close(bool abandon_session, const std::vector<LeaseId>& revoked) override;
  [[nodiscard]] bool wait_closed(client::Clock::time_point /*until*/) override {
    return state_ == State::closed;
  }
  // A simulated driver cannot wait, so close() ends all calls and sends nothing more.
  void close() override;
  void prefer(std::size_t endpoint) override { dispatcher_.prefer(endpoint); }
  void set_gathering(bool /*is_on*/) override {}
  [[nodiscard]] const client::Counters& counters() override { return dispatcher_.counters(); }

  // Faults of the route to one node.
  void stall_requests(std::size_t endpoint, Instant until) {
    routes_[endpoint].requests_stalled_until = until;
  }
  void stall_replies(std::size_t endpoint, Instant until) {
    routes_[endpoint].replies_stalled_until = until;
  }
  // Replies that are on their way get lost, but requests still arrive.
  void break_connection(std::size_t endpoint);

 private:
  enum class State : std::uint8_t { open, close_requested, closing, closed };
  struct Route {
    NodeServer* server = nullptr;
    Connection* connection = nullptr;  // null while the connection is down
    bool is_used = false;              // From the first request on, the driver keeps dialling.
    client::Clock::time_point dials_at = client::kNever;
    client::Clock::time_point dials_if_needed_at = client::kNever;
    Instant requests_stalled_until;
    Instant replies_stalled_until;
  };

  void wake_at(client::Clock::time_point due);
  void take_turn();
  void take_submitted();
  void flush(std::size_t endpoint);
  void hang_up(std::size_t endpoint);
  void dial_by(std::size_t endpoint, client::Clock::time_point due);
  void dial(std::size_t endpoint);
  void report(std::size_t endpoint, net::DialEvent::Kind kind);

  Environment& environment_;
  SimulatedHost& host_;
  const std::string key_;
  client::Dispatcher dispatcher_;
  std::vector<Route> routes_;           // by endpoint
  std::deque<Connection> connections_;  // Events point to them, so closed ones stay.
  std::vector<client::Request> submitted_;
  std::vector<LeaseId> revoked_;
  State state_ = State::open;
  bool is_session_abandoned_ = false;
  client::Clock::time_point next_turn_ = client::Clock::time_point::max();
};

}  // namespace paxledger::sim
