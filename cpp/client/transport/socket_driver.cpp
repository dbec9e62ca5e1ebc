#include "client/transport/socket_driver.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "client/transport/blocking_call.hpp"

namespace paxledger::client {
namespace {

// Packets are many requests each, so these are far above what is ever under way.
net::SocketBounds bounds() {
  net::SocketBounds bounds;
  bounds.messages_to_send_max = 10'000;
  bounds.messages_received_max = 10'000;
  bounds.frame_bytes_max = std::int64_t{16} << 20;
  return bounds;
}

// Each connection has its own, so that the clients of a dead node do not dial it all at once.
Duration draw_unneeded_pause() {
  return std::chrono::milliseconds(20'000 + draw_random() % 40'000);
}

}  // namespace

Result<std::unique_ptr<SocketDriver>> SocketDriver::start(const Options& options) {
  std::optional<net::KeyPair> keys;
  if (!options.secret_key.empty()) {
    ASSIGN_OR_RETURN(own, net::key_pair_of(options.secret_key));
    keys = std::move(own);
  }
  ASSIGN_OR_RETURN(loop, IoLoop::of_process());
  ASSIGN_OR_RETURN(selector, net::Selector::create());
  ASSIGN_OR_RETURN(wakeup, net::Wakeup::create());
  RETURN_IF_ERROR(selector.add(wakeup.fd(), kWakeupTag));
  std::unique_ptr<SocketDriver> driver(
      new SocketDriver(options, std::move(keys), loop, std::move(selector), std::move(wakeup)));
  if (const auto watched = loop->watch(driver->job_, driver->selector_.descriptor()); !watched) {
    driver->ended_ = true;
    return watched.error();
  }
  return driver;
}

SocketDriver::SocketDriver(const Options& options, std::optional<net::KeyPair> keys,
                           std::shared_ptr<IoLoop> loop, net::Selector selector, net::Wakeup wakeup)
    : options_(options),
      keys_(std::move(keys)),
      loop_(std::move(loop)),
      job_(loop_->add([this] { return take_turn(); })),
      wakeup_(std::move(wakeup)),
      selector_(std::move(selector)),
      dispatcher_(options, keys_ ? keys_->public_key : "", Seed{draw_random()}),
      writer_(options.cluster.value_or(wire::kAnyCluster)),
      connections_(options.endpoints.size()) {}

SocketDriver::~SocketDriver() {
  close();
  loop_->remove(job_);
}

// --- notes from any thread ----------------------------------------------------------------------

bool SocketDriver::submit(Request& request) {
  const std::lock_guard lock(mutex_);
  if (close_requested_) return false;
  submitted_.push_back(std::move(request));
  if (is_gathering_ || !std::exchange(asleep_, false)) return true;
  if (is_idle_ && BlockingCall::is_starting() && loop_->borrow(job_)) {
    BlockingCall::lend(*this);
  } else {
    wakeup_.wake();
  }
  return true;
}

void SocketDriver::begin_close(bool abandon_session, const std::vector<LeaseId>& revoked) {
  const std::lock_guard lock(mutex_);
  if (ended_) return;
  revoked_.insert(revoked_.end(), revoked.begin(), revoked.end());
  close_requested_ = true;
  session_abandoned_ |= abandon_session;
  wakeup_.wake();
}

bool SocketDriver::wait_closed(Clock::time_point until) {
  std::unique_lock lock(mutex_);
  return has_ended_.wait_until(lock, until, [this] { return ended_; });
}

void SocketDriver::close() {
  invariant(!loop_->is_run_by_caller(job_), "a client is not closed from one of its callbacks");
  begin_close(false, {});
  std::unique_lock lock(mutex_);
  has_ended_.wait(lock, [this] { return ended_; });
}

void SocketDriver::prefer(std::size_t endpoint) {
  const std::lock_guard lock(mutex_);
  preferred_ = endpoint;
}

void SocketDriver::set_gathering(bool is_on) {
  std::unique_lock lock(mutex_);
  is_gathering_ = is_on;
  if (is_on || submitted_.empty() || !std::exchange(asleep_, false)) return;
  lock.unlock();  // the I/O thread may take this one's processor at once
  wakeup_.wake();
}

// --- turns --------------------------------------------------------------------------------------

Clock::time_point SocketDriver::take_turn() {
  take_input(Duration::zero());
  return send_output();
}

Clock::time_point SocketDriver::serve(const std::function<bool()>& has_ended,
                                      Clock::time_point until) {
  while (true) {
    const Clock::time_point next_turn = send_output();
    const Clock::time_point now = Clock::now();
    if (closing_ || dispatcher_.idle() || now >= until || has_ended()) return next_turn;
    take_input(std::min(next_turn, until) - now);
  }
}

void SocketDriver::take_input(Duration timeout) {
  const std::vector<net::Selector::Ready>& readable = selector_.wait(timeout);
  {
    // From here on submitters, especially callbacks, see the driver as busy.
    const std::lock_guard lock(mutex_);
    asleep_ = false;
    if (ended_) return wakeup_.clear();
  }
  for (const auto& [tag, events] : readable) {
    if (tag == kWakeupTag) {
      wakeup_.clear();
    } else if (tag >= kFirstDialerTag) {
      take_dial_events(tag - kFirstDialerTag);
    } else {
      connections_[tag].has_unread = true;
    }
  }
  for (std::size_t endpoint = 0; endpoint < connections_.size(); ++endpoint) {
    if (std::exchange(connections_[endpoint].has_unread, false)) receive(endpoint);
  }
  if (const auto now = Clock::now(); now >= dispatcher_.next_tick()) tick(now);
}

bool SocketDriver::receive(std::size_t endpoint) {
  // The number is bounded, so that one flooding node does not keep the others waiting.
  constexpr int kPacketsMax = 64;
  Connection& connection = connections_[endpoint];
  if (!connection.is_watched) return false;
  for (int packets = 0; packets < kPacketsMax; ++packets) {
    using Got = net::FrameReader::Got;
    const Got got = connection.dialer->socket()->read(connection.replies);
    if (got == Got::nothing || got == Got::failed) return false;
    if (got != Got::message || connection.replies.count() != 1) continue;
    dispatcher_.received(endpoint, net::to_shared_bytes(connection.replies.frame(0)), Clock::now());
    // A read that finds nothing takes system calls, and settle() has to look anyway.
    if (dispatcher_.idle() && !dispatcher_.has_polls()) break;
  }
  return true;
}

void SocketDriver::take_dial_events(std::size_t endpoint) {
  Connection& connection = connections_[endpoint];
  while (const auto event = connection.dialer->next_event()) {
    if (event->kind == net::DialEvent::Kind::up) {
      const auto added = selector_.add(connection.dialer->socket()->descriptor(), endpoint);
      if (!added) return fail_locally(endpoint, added.error());
      connection.is_watched = true;
    } else if (event->is_down()) {
      // A broken connection may still hold replies. Read them before their requests are retried.
      while (receive(endpoint)) {
      }
      forget_socket(connection);
    }
    dispatcher_.dialled(endpoint, *event, Clock::now());
  }
}

void SocketDriver::tick(Clock::time_point now) {
  for (std::size_t endpoint = 0; endpoint < connections_.size(); ++endpoint) {
    const auto& dialer = connections_[endpoint].dialer;
    if (!dialer || !dispatcher_.awaits(endpoint, now)) continue;
    if (const auto tcp = dialer->tcp()) dispatcher_.measured(endpoint, *tcp, now);
  }
  dispatcher_.tick(now);
}

Clock::time_point SocketDriver::send_output() {
  if (!take_submitted()) {
    for (Connection& connection : connections_) hang_up(connection);
    const std::lock_guard lock(mutex_);
    ended_ = true;
    has_ended_.notify_all();
    return kNever;
  }
  const bool needs_more_nodes = dispatcher_.needs_more_nodes(Clock::now());
  for (std::size_t endpoint = 0; endpoint < connections_.size(); ++endpoint) {
    Connection& connection = connections_[endpoint];
    if (dispatcher_.take_hang_up_wish(endpoint)) hang_up(connection);
    if (connection.dialer) connection.dialer->set_needed(needs_more_nodes);
    flush(endpoint);
  }
  bool has_work = closing_ && dispatcher_.idle();
  for (std::size_t endpoint = 0; endpoint < connections_.size(); ++endpoint) {
    if (!settle(endpoint)) has_work = true;
  }

  const std::lock_guard lock(mutex_);
  is_idle_ = dispatcher_.idle();
  asleep_ = !has_work && submitted_.empty();
  return asleep_ ? dispatcher_.next_tick() : Clock::now();
}

bool SocketDriver::take_submitted() {
  bool close_requested = false;
  bool session_abandoned = false;
  std::vector<LeaseId> revoked;
  {
    const std::lock_guard lock(mutex_);
    taken_.swap(submitted_);
    close_requested = close_requested_;
    session_abandoned = session_abandoned_;
    revoked.swap(revoked_);
    const auto wish = std::exchange(preferred_, std::nullopt);
    if (wish && !dispatcher_.is_avoided(*wish, Clock::now())) dispatcher_.prefer(*wish);
  }
  const auto now = Clock::now();
  for (Request& request : taken_) dispatcher_.submit(std::move(request), now);
  taken_.clear();
  if (close_requested && !closing_) {
    closing_ = true;
    dispatcher_.close(now, revoked);
  }
  // Once it closes, the dispatcher has only the request that closes the session.
  return !(closing_ && (session_abandoned || dispatcher_.idle()));
}

void SocketDriver::flush(std::size_t endpoint) {
  auto& dialer = connections_[endpoint].dialer;
  const bool is_wanted = dispatcher_.take_dial_wish(endpoint);
  if (dialer && is_wanted) dialer->hurry();
  if (!dialer && (is_wanted || dispatcher_.has_queued(endpoint))) {
    if (const auto opened = open(endpoint); !opened) return fail_locally(endpoint, opened.error());
  }
  while (dispatcher_.has_queued(endpoint) && is_writable(endpoint)) {
    dispatcher_.fill_packet(endpoint, writer_, Clock::now());
    if (writer_.empty()) break;
    // What cannot be sent now counts as sent and not answered, and is tried elsewhere.
    static_cast<void>(dialer->send(writer_.finish()));
  }
}

bool SocketDriver::settle(std::size_t endpoint) {
  Connection& connection = connections_[endpoint];
  if (!connection.is_watched) return true;
  // flush() has left what the connection did not take. It may take more by now.
  const bool can_send = dispatcher_.has_queued(endpoint) && is_writable(endpoint);
  connection.has_unread = !connection.dialer->socket()->settle();
  return !can_send && !connection.has_unread;
}

bool SocketDriver::is_writable(std::size_t endpoint) {
  Connection& connection = connections_[endpoint];
  return connection.is_watched && connection.dialer->socket()->is_writable();
}

// --- connections --------------------------------------------------------------------------------

Result<void> SocketDriver::open(std::size_t endpoint) {
  const std::string& address = options_.endpoints[endpoint];
  const net::DialerSettings settings{.endpoint = address,
                                     .keys = keys_,
                                     .server_key = keys_ ? options_.server_keys.at(address) : "",
                                     .bounds = bounds(),
                                     .unneeded_pause = draw_unneeded_pause()};
  ASSIGN_OR_RETURN(dialer, net::Dialer::open(loop_->context(), settings));
  RETURN_IF_ERROR(selector_.add(dialer.descriptor(), kFirstDialerTag + endpoint));
  connections_[endpoint].dialer = std::move(dialer);
  take_dial_events(endpoint);
  return {};
}

void SocketDriver::forget_socket(Connection& connection) {
  if (!std::exchange(connection.is_watched, false)) return;
  selector_.remove(connection.dialer->socket()->descriptor());
}

void SocketDriver::hang_up(Connection& connection) {
  if (!connection.dialer) return;
  forget_socket(connection);
  selector_.remove(connection.dialer->descriptor());
  connection.dialer.reset();
}

void SocketDriver::fail_locally(std::size_t endpoint, const Error& error) {
  hang_up(connections_[endpoint]);
  dispatcher_.dialled(endpoint, {net::DialEvent::Kind::local_failure, error.message}, Clock::now());
}

}  // namespace paxledger::client
