#include "sim/programs/simulated_driver.hpp"

#include <algorithm>

namespace paxledger::sim {

SimulatedDriver::SimulatedDriver(Environment& environment, SimulatedHost& host,
                                 const client::Options& options,
                                 const std::vector<NodeServer*>& servers, const std::string& key)
    : environment_(environment),
      host_(host),
      key_(key),
      dispatcher_(options, key, Seed{host.random()}, host) {
  routes_.reserve(servers.size());
  for (NodeServer* const server : servers) routes_.push_back({server});
}

bool SimulatedDriver::submit(client::Request& request) {
  if (state_ != State::open) return false;
  submitted_.push_back(std::move(request));
  wake_at(host_.now());
  return true;
}

void SimulatedDriver::begin_close(bool abandon_session, const std::vector<LeaseId>& revoked) {
  revoked_.insert(revoked_.end(), revoked.begin(), revoked.end());
  is_session_abandoned_ |= abandon_session;
  if (state_ == State::open) state_ = State::close_requested;
  wake_at(host_.now());
}

void SimulatedDriver::close() {
  begin_close(true, {});
  take_turn();
}

// --- the loop -----------------------------------------------------------------------------------

void SimulatedDriver::wake_at(client::Clock::time_point due) {
  if (next_turn_ <= due) return;
  next_turn_ = due;
  host_.at(due, [this, due] {
    if (next_turn_ != due) return;
    next_turn_ = client::Clock::time_point::max();
    take_turn();
  });
}

void SimulatedDriver::take_turn() {
  if (state_ == State::closed) return;
  if (host_.now() >= dispatcher_.next_tick()) dispatcher_.tick(host_.now());
  take_submitted();
  if (state_ == State::closing && (is_session_abandoned_ || dispatcher_.idle())) {
    state_ = State::closed;
    for (Connection& connection : connections_) connection.requests.close();
    return;
  }

  const bool needs_more_nodes = dispatcher_.needs_more_nodes(host_.now());
  for (std::size_t endpoint = 0; endpoint < routes_.size(); ++endpoint) {
    if (dispatcher_.take_hang_up_wish(endpoint)) hang_up(endpoint);
    if (dispatcher_.take_dial_wish(endpoint) || needs_more_nodes)
      dial_by(endpoint, routes_[endpoint].dials_if_needed_at);
    flush(endpoint);
  }
  dispatcher_.check_invariants();
  wake_at(dispatcher_.next_tick());
}

void SimulatedDriver::take_submitted() {
  for (client::Request& request : std::exchange(submitted_, {})) {
    dispatcher_.submit(std::move(request), host_.now());
  }
  if (state_ != State::close_requested) return;
  state_ = State::closing;
  dispatcher_.close(host_.now(), revoked_);
}

void SimulatedDriver::flush(std::size_t endpoint) {
  Route& route = routes_[endpoint];
  if (!dispatcher_.has_queued(endpoint)) return;
  if (!std::exchange(route.is_used, true))
    dial_by(endpoint, host_.now() + environment_.draw_latency());
  wire::RequestWriter writer(wire::kAnyCluster);
  while (route.connection != nullptr && dispatcher_.has_queued(endpoint)) {
    dispatcher_.fill_packet(endpoint, writer, host_.now());
    if (writer.empty()) break;
    route.connection->requests.send(SharedBytes(writer.finish()));
  }
}

// --- connections --------------------------------------------------------------------------------

void SimulatedDriver::hang_up(std::size_t endpoint) {
  Route& route = routes_[endpoint];
  if (route.connection != nullptr) route.connection->requests.close();
  route.connection = nullptr;
  route.is_used = false;
  route.dials_at = route.dials_if_needed_at = client::kNever;
}

void SimulatedDriver::dial_by(std::size_t endpoint, client::Clock::time_point due) {
  Route& route = routes_[endpoint];
  if (route.dials_at <= due) return;
  route.dials_at = due;
  host_.at(std::max(due, host_.now()), [this, &route, endpoint, due] {
    if (route.dials_at != due) return;
    route.dials_at = route.dials_if_needed_at = client::kNever;
    dial(endpoint);
  });
}

void SimulatedDriver::dial(std::size_t endpoint) {
  using Dial = net::DialEvent::Kind;
  if (state_ == State::closed) return;
  Route& route = routes_[endpoint];
  const World& world = environment_.world;
  const Instant stalled_until = std::max(route.requests_stalled_until, route.replies_stalled_until);
  if (world.now() < stalled_until && !environment_.is_calm)
    return report(endpoint, Dial::timed_out);
  if (!world.running(route.server->id())) return report(endpoint, Dial::refused);
  if (world.paused(route.server->id())) return report(endpoint, Dial::handshake_slow);

  connections_.push_back({Pipe(environment_, route.requests_stalled_until),
                          Pipe(environment_, route.replies_stalled_until)});
  route.connection = &connections_.back();
  route.server->accept(*route.connection, key_);
  const auto is_hung_up = [&route, own = route.connection] { return route.connection != own; };
  const auto closed = [this, endpoint, is_hung_up] {
    if (!is_hung_up()) report(endpoint, Dial::closed);
  };
  const auto receive = [this, endpoint, is_hung_up](const SharedBytes& frame) {
    if (state_ == State::closed || is_hung_up()) return;
    host_.run([&] { dispatcher_.received(endpoint, frame, host_.now()); });
    invariant(counters().malformed_replies == 0, "the service sends well-formed replies");
    wake_at(host_.now());
  };
  route.connection->replies.connect(
      {.is_paused = [this] { return host_.is_paused(); }, .receive = receive, .closed = closed});
  report(endpoint, Dial::up);
}

void SimulatedDriver::report(std::size_t endpoint, net::DialEvent::Kind kind) {
  constexpr std::uint64_t kRedialUsMax = 100'000;
  constexpr Duration kUnneededPause = std::chrono::seconds(20);
  if (state_ == State::closed) return;
  const net::DialEvent event{.kind = kind, .began = host_.now()};
  if (event.is_down()) {
    routes_[endpoint].connection = nullptr;
    const Duration pause = environment_.draw_time(kRedialUsMax);
    routes_[endpoint].dials_if_needed_at = host_.now() + pause + environment_.draw_latency();
    dial_by(endpoint, host_.now() + kUnneededPause);
  }
  host_.run([&] { dispatcher_.dialled(endpoint, event, host_.now()); });
  wake_at(host_.now());
}

void SimulatedDriver::break_connection(std::size_t endpoint) {
  Connection* const connection = routes_[endpoint].connection;
  if (connection == nullptr) return;
  connection->requests.close();
  connection->replies.reset({});
}

}  // namespace paxledger::sim
