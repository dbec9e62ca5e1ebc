#include "client/io_loop.hpp"

#include <pthread.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <utility>

#include "base/invariant.hpp"
#include "wire/client_codec.hpp"

namespace paxledger::client {
namespace {

constexpr int kDialEvents = ZMQ_EVENT_CONNECTED | ZMQ_EVENT_CLOSED;
constexpr int kUpEvents = ZMQ_EVENT_HANDSHAKE_SUCCEEDED;
constexpr int kDownEvents =
    ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CONNECT_RETRIED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL;
// The node does not know this client's key, or only one of the two has keys. libzmq does not try
// again after them.
constexpr int kRefusalEvents =
    ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
constexpr auto kRefusalPause = std::chrono::milliseconds(250);

// Packets are many requests each, so these are far above what is ever under way.
net::SocketBounds bounds() {
  net::SocketBounds bounds;
  bounds.messages_to_send_max = 10'000;
  bounds.messages_received_max = 10'000;
  bounds.frame_bytes_max = std::int64_t{16} << 20;
  return bounds;
}

// Against half-open connections: keepalive of TCP instead of ZMTP's heartbeats. A heartbeat that
// times out while the receive queue is full ends the process in libzmq 4.3.4 and 4.3.5 (an
// assertion on `_io_error`, zeromq/libzmq issues 4364 and 4767), and a caller whose callbacks are
// slow, or whose process was paused, would get there.
Result<void> watch_half_open(zmq::socket_t& socket) {
  try {
    socket.set(zmq::sockopt::heartbeat_ivl, 0);
    socket.set(zmq::sockopt::tcp_keepalive, 1);
    socket.set(zmq::sockopt::tcp_keepalive_idle, 5);
    socket.set(zmq::sockopt::tcp_keepalive_intvl, 2);
    socket.set(zmq::sockopt::tcp_keepalive_cnt, 3);
    return {};
  } catch (const zmq::error_t& error) {
    return Error{ErrorCode::io, std::string("cannot set up a connection: ") + error.what()};
  }
}

}  // namespace

Result<std::unique_ptr<IoLoop>> IoLoop::start(const Options& options) {
  std::optional<net::KeyPair> keys;
  if (!options.secret_key.empty()) {
    auto own = net::key_pair_of(options.secret_key);
    if (!own) return own.error();
    keys = std::move(*own);
  }
  auto context = net::Context::create();
  if (!context) return context.error();
  auto wakeup = net::Wakeup::create();
  if (!wakeup) return wakeup.error();
  std::unique_ptr<IoLoop> loop(
      new IoLoop(options, std::move(keys), std::move(*context), std::move(*wakeup)));
  loop->thread_ = std::thread([raw = loop.get()] { raw->run(); });
  return loop;
}

IoLoop::IoLoop(const Options& options, std::optional<net::KeyPair> keys, net::Context context,
               net::Wakeup wakeup)
    : options_(options),
      keys_(std::move(keys)),
      context_(std::move(context)),
      wakeup_(std::move(wakeup)),
      dispatcher_(options, keys_ ? keys_->public_key : "", Seed{draw_random()}),
      writer_(options.cluster.value_or(wire::kAnyCluster)),
      connections_(options.endpoints.size()) {
  poller_.add(wakeup_.fd());
}

IoLoop::~IoLoop() {
  close();
}

void IoLoop::submit(Body body, const CallOptions& call, std::function<void(Ended)> done) {
  if (call.endpoint && *call.endpoint >= options_.endpoints.size()) {
    return done({failure(ErrorCode::bad_request,
                         "the client has no endpoint number " + std::to_string(*call.endpoint))});
  }
  if (outstanding_.fetch_add(1) >= options_.outstanding_max) {
    outstanding_.fetch_sub(1);
    return done({failure(ErrorCode::overloaded, std::to_string(options_.outstanding_max) +
                                                    " calls are under way already")});
  }
  Request request;
  request.body = std::move(body);
  request.only_endpoint = call.endpoint;
  request.deadline = Clock::now() + std::clamp<Duration>(call.deadline.value_or(options_.deadline),
                                                         Duration::zero(), std::chrono::hours(24));
  request.done = [this, done = std::move(done)](Ended ended) {
    outstanding_.fetch_sub(1);  // first, so that the callback may call again
    done(std::move(ended));
  };
  {
    const std::lock_guard lock(mutex_);
    if (!close_requested_) {
      submitted_.push_back(std::move(request));
      if (std::exchange(asleep_, false)) wakeup_.wake();
      return;
    }
  }
  request.done({failure(ErrorCode::shutting_down, "the client was closed")});
}

void IoLoop::begin_close(bool abandon_session) {
  const std::lock_guard lock(mutex_);
  close_requested_ = true;
  session_abandoned_ |= abandon_session;
  wakeup_.wake();
}

bool IoLoop::wait_closed(Clock::time_point until) {
  std::unique_lock lock(mutex_);
  return has_ended_.wait_until(lock, until, [this] { return ended_; });
}

void IoLoop::close() {
  begin_close(false);
  const std::lock_guard lock(join_mutex_);
  if (!thread_.joinable()) return;
  invariant(thread_.get_id() != std::this_thread::get_id(),
            "a client is not closed from one of its callbacks");
  thread_.join();
}

void IoLoop::run() {
  ::pthread_setname_np(::pthread_self(), "client loop");
  while (take_submitted()) {
    flush();
    poll();
    const auto now = Clock::now();
    if (now >= next_tick_) {
      dispatcher_.tick(now);
      next_tick_ = now + kTickInterval;
      connect_again(now);
    }
  }
  for (Connection& connection : connections_) {
    if (!connection.is_open()) continue;
    zmq_socket_monitor(connection.dealer->raw().handle(), nullptr, 0);
    connection.monitor.reset();
    connection.dealer.reset();
  }
  const std::lock_guard lock(mutex_);
  ended_ = true;
  has_ended_.notify_all();
}

bool IoLoop::take_submitted() {
  std::vector<Request> taken;
  bool close_requested = false;
  bool session_abandoned = false;
  {
    const std::lock_guard lock(mutex_);
    taken.swap(submitted_);
    close_requested = close_requested_;
    session_abandoned = session_abandoned_;
  }
  const auto now = Clock::now();
  for (Request& request : taken) dispatcher_.submit(std::move(request), now);
  if (close_requested && !closing_) {
    closing_ = true;
    dispatcher_.close(now);
  }
  // Once it closes, the dispatcher has only the request that closes the session.
  return !(closing_ && (session_abandoned || dispatcher_.idle()));
}

void IoLoop::flush() {
  for (std::size_t endpoint = 0; endpoint < connections_.size(); ++endpoint) {
    if (!dispatcher_.has_queued(endpoint)) continue;
    Connection& connection = connections_[endpoint];
    if (!connection.is_open() && !open(endpoint)) {
      dispatcher_.disconnected(endpoint, Clock::now());
      continue;
    }
    while (dispatcher_.has_queued(endpoint) && connection.dealer->is_writable()) {
      dispatcher_.fill_packet(endpoint, writer_, Clock::now());
      if (writer_.empty()) break;
      // What cannot be sent now counts as sent and not answered, and is tried elsewhere.
      static_cast<void>(connection.dealer->send({}, writer_.finish()));
    }
  }
}

Result<void> IoLoop::open(std::size_t endpoint) {
  Connection& connection = connections_[endpoint];
  auto dealer = context_.open(zmq::socket_type::dealer, bounds());
  if (!dealer) return dealer.error();
  auto monitor = context_.open(zmq::socket_type::pair, bounds());
  if (!monitor) return monitor.error();
  const std::string address = "inproc://monitor-" + std::to_string(endpoint);
  if (zmq_socket_monitor(dealer->handle(), address.c_str(),
                         kDialEvents | kUpEvents | kDownEvents | kRefusalEvents) != 0) {
    return Error{ErrorCode::io, std::string("cannot watch a connection: ") + zmq_strerror(errno)};
  }
  if (zmq_connect(monitor->handle(), address.c_str()) != 0) {
    return Error{ErrorCode::io, std::string("cannot watch a connection: ") + zmq_strerror(errno)};
  }
  if (auto steady = watch_half_open(*dealer); !steady) return steady;
  if (keys_) {
    const std::string& server_key = options_.server_keys.at(options_.endpoints[endpoint]);
    if (auto secured = net::use_keys(*dealer, *keys_, server_key); !secured) return secured;
  }
  if (auto connected = net::connect(*dealer, options_.endpoints[endpoint]); !connected) {
    return connected;
  }
  poller_.add(connection.dealer.emplace(std::move(*dealer)));
  poller_.add(connection.monitor.emplace(std::move(*monitor)));
  open_.push_back(endpoint);
  return {};
}

void IoLoop::connect_again(Clock::time_point now) {
  for (const std::size_t endpoint : open_) {
    Connection& connection = connections_[endpoint];
    if (!connection.connect_again || now < *connection.connect_again) continue;
    connection.connect_again.reset();
    const std::string& address = options_.endpoints[endpoint];
    zmq_disconnect(connection.dealer->raw().handle(), address.c_str());
    (void)net::connect(connection.dealer->raw(), address);
  }
}

void IoLoop::poll() {
  std::optional<Duration> timeout;
  if (!dispatcher_.idle()) timeout = next_tick_ - Clock::now();
  // flush() left what a connection did not take. If it takes more by now, do not
  // sleep; else its descriptor will tell.
  for (const std::size_t endpoint : open_) {
    if (dispatcher_.has_queued(endpoint) && connections_[endpoint].dealer->is_writable()) {
      timeout = Duration::zero();
    }
  }
  {
    const std::lock_guard lock(mutex_);
    if (!submitted_.empty()) timeout = Duration::zero();
    asleep_ = !timeout || *timeout > Duration::zero();
  }
  poller_.wait(timeout);
  {
    // From here on submitters, especially callbacks, see the loop as busy.
    const std::lock_guard lock(mutex_);
    asleep_ = false;
  }
  if (poller_.readable(0)) wakeup_.clear();
  for (std::size_t i = 0; i < open_.size(); ++i) {
    // Replies before the news of a broken connection, behind which they may have come.
    if (poller_.readable(1 + 2 * i)) receive(open_[i]);
    if (poller_.readable(2 + 2 * i)) {
      receive(open_[i]);
      observe(open_[i]);
    }
  }
}

void IoLoop::receive(std::size_t endpoint) {
  // Bounded, so that one flooding node does not keep the others waiting.
  constexpr int kPacketsMax = 64;
  Connection& connection = connections_[endpoint];
  for (int packets = 0; packets < kPacketsMax; ++packets) {
    using Got = net::FrameReader::Got;
    const Got got = connection.dealer->read(connection.replies);
    if (got == Got::nothing || got == Got::failed) return;
    if (got != Got::message || connection.replies.count() != 1) continue;
    auto packet = wire::decode_replies(net::to_shared_bytes(connection.replies.frame(0)));
    if (!packet) continue;
    const auto now = Clock::now();
    if (options_.cluster && packet->cluster != *options_.cluster) {
      refused_by_other_cluster(endpoint, *packet);
      continue;
    }
    for (auto& reply : packet->replies) dispatcher_.replied(endpoint, std::move(reply), now);
  }
}

void IoLoop::refused_by_other_cluster(std::size_t endpoint, const wire::ReplyPacket& packet) {
  for (const auto& reply : packet.replies) {
    const auto* value = std::get_if<wire::ValueReply>(&reply);
    std::string message = options_.endpoints[endpoint] + " is node " +
                          std::to_string(packet.node.value()) + " of another cluster than " +
                          (options_.cluster_name.empty() ? "the one that was meant"
                                                         : "\"" + options_.cluster_name + "\"");
    if (value != nullptr && !value->message.empty()) message += ": " + value->message;
    dispatcher_.found_other_cluster(endpoint, wire::id_of(reply), message, Clock::now());
  }
}

void IoLoop::observe(std::size_t endpoint) {
  // An event is two frames: number:u16 and value:u32 in host order, then the address.
  Connection& connection = connections_[endpoint];
  while (connection.monitor->read(connection.events) == net::FrameReader::Got::message) {
    const zmq::message_t& frame = connection.events.frame(0);
    std::uint16_t event = 0;
    if (frame.size() >= sizeof event) std::memcpy(&event, frame.data(), sizeof event);
    if ((event & kDialEvents) != 0) dispatcher_.dialled(endpoint, event == ZMQ_EVENT_CONNECTED);
    if ((event & kUpEvents) != 0) dispatcher_.connected(endpoint, Clock::now());
    if ((event & kRefusalEvents) != 0) {
      dispatcher_.refused(endpoint, Clock::now());
      connection.connect_again = Clock::now() + kRefusalPause;
    } else if ((event & kDownEvents) != 0) {
      dispatcher_.disconnected(endpoint, Clock::now());
    }
  }
}

}  // namespace paxledger::client
