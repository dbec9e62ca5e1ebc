#include "client/transport/io_loop.hpp"

#include <pthread.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "wire/client/client_codec.hpp"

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

}  // namespace

Result<std::unique_ptr<IoLoop>> IoLoop::start(const Options& options) {
  std::optional<net::KeyPair> keys;
  if (!options.secret_key.empty()) {
    ASSIGN_OR_RETURN(own, net::key_pair_of(options.secret_key));
    keys = std::move(own);
  }
  ASSIGN_OR_RETURN(context, net::Context::create());
  ASSIGN_OR_RETURN(wakeup, net::Wakeup::create());
  std::unique_ptr<IoLoop> loop(
      new IoLoop(options, std::move(keys), std::move(context), std::move(wakeup)));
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
      connections_(options.endpoints.size()) {}

IoLoop::~IoLoop() {
  close();
}

bool IoLoop::submit(Request& request) {
  const std::lock_guard lock(mutex_);
  if (close_requested_) return false;
  submitted_.push_back(std::move(request));
  if (!is_gathering_ && std::exchange(asleep_, false)) wakeup_.wake();
  return true;
}

void IoLoop::begin_close(bool abandon_session, const std::vector<LeaseId>& revoked) {
  const std::lock_guard lock(mutex_);
  revoked_.insert(revoked_.end(), revoked.begin(), revoked.end());
  close_requested_ = true;
  session_abandoned_ |= abandon_session;
  wakeup_.wake();
}

bool IoLoop::wait_closed(Clock::time_point until) {
  std::unique_lock lock(mutex_);
  return has_ended_.wait_until(lock, until, [this] { return ended_; });
}

void IoLoop::close() {
  begin_close(false, {});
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
    if (const auto now = Clock::now(); now >= next_tick_) tick(now);
  }
  connections_.clear();
  const std::lock_guard lock(mutex_);
  ended_ = true;
  has_ended_.notify_all();
}

void IoLoop::prefer(std::size_t endpoint) {
  const std::lock_guard lock(mutex_);
  preferred_ = endpoint;
}

void IoLoop::set_gathering(bool is_on) {
  std::unique_lock lock(mutex_);
  is_gathering_ = is_on;
  if (is_on || submitted_.empty() || !std::exchange(asleep_, false)) return;
  lock.unlock();  // the thread may take this one's processor at once
  wakeup_.wake();
}

bool IoLoop::take_submitted() {
  std::vector<Request> taken;
  bool close_requested = false;
  bool session_abandoned = false;
  std::vector<LeaseId> revoked;
  {
    const std::lock_guard lock(mutex_);
    taken.swap(submitted_);
    close_requested = close_requested_;
    session_abandoned = session_abandoned_;
    revoked.swap(revoked_);
    if (preferred_) dispatcher_.prefer(*std::exchange(preferred_, std::nullopt));
  }
  const auto now = Clock::now();
  for (Request& request : taken) dispatcher_.submit(std::move(request), now);
  if (close_requested && !closing_) {
    closing_ = true;
    dispatcher_.close(now, revoked);
  }
  // Once it closes, the dispatcher has only the request that closes the session.
  return !(closing_ && (session_abandoned || dispatcher_.idle()));
}

void IoLoop::flush() {
  for (std::size_t endpoint = 0; endpoint < connections_.size(); ++endpoint) {
    auto& dialer = connections_[endpoint].dialer;
    if (dispatcher_.take_dial_wish(endpoint) && dialer) dialer->hurry();
    if (!dispatcher_.has_queued(endpoint)) continue;
    if (!dialer) open(endpoint);
    while (dispatcher_.has_queued(endpoint) && is_writable(endpoint)) {
      dispatcher_.fill_packet(endpoint, writer_, Clock::now());
      if (writer_.empty()) break;
      // What cannot be sent now counts as sent and not answered, and is tried elsewhere.
      static_cast<void>(dialer->send(writer_.finish()));
    }
  }
}

bool IoLoop::is_writable(std::size_t endpoint) {
  auto& dialer = connections_[endpoint].dialer;
  return dialer && dialer->is_up() && dialer->socket()->is_writable();
}

void IoLoop::open(std::size_t endpoint) {
  const std::string& address = options_.endpoints[endpoint];
  auto dialer =
      net::Dialer::open(context_, {.endpoint = address,
                                   .keys = keys_,
                                   .server_key = keys_ ? options_.server_keys.at(address) : "",
                                   .bounds = bounds()});
  if (!dialer) {
    const net::DialEvent failed{net::DialEvent::Kind::local_failure, dialer.error().message};
    return dispatcher_.dialled(endpoint, failed, Clock::now());
  }
  connections_[endpoint].dialer = std::move(*dialer);
  open_.push_back(endpoint);
  take_dial_events(endpoint);
}

void IoLoop::tick(Clock::time_point now) {
  for (const std::size_t endpoint : open_) {
    if (!dispatcher_.awaits(endpoint, now)) continue;
    const auto tcp = connections_[endpoint].dialer->tcp();
    if (tcp) dispatcher_.measured(endpoint, *tcp, now);
  }
  dispatcher_.tick(now);
  next_tick_ = now + kTickInterval;
}

void IoLoop::poll() {
  std::optional<Duration> timeout;
  if (dispatcher_.has_polls()) timeout = kPollTickInterval;
  if (!dispatcher_.idle()) timeout = next_tick_ - Clock::now();
  poller_.clear();
  poller_.add(wakeup_.fd());
  for (const std::size_t endpoint : open_) {
    // flush() left what a connection did not take. If it takes more by now, do not
    // sleep; else its descriptor will tell.
    if (dispatcher_.has_queued(endpoint) && is_writable(endpoint)) timeout = Duration::zero();
    net::Dialer& dialer = *connections_[endpoint].dialer;
    if (dialer.is_up()) {
      poller_.add(*dialer.socket());
    } else {
      poller_.add(-1);  // keeps the place
    }
    poller_.add(dialer.descriptor());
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
    if (poller_.readable(1 + 2 * i)) receive(open_[i]);
    if (poller_.readable(2 + 2 * i)) take_dial_events(open_[i]);
  }
}

bool IoLoop::receive(std::size_t endpoint) {
  // The number is bounded, so that one flooding node does not keep the others waiting.
  constexpr int kPacketsMax = 64;
  Connection& connection = connections_[endpoint];
  net::PolledSocket* const socket = connection.dialer->socket();
  if (socket == nullptr) return false;
  for (int packets = 0; packets < kPacketsMax; ++packets) {
    using Got = net::FrameReader::Got;
    const Got got = socket->read(connection.replies);
    if (got == Got::nothing || got == Got::failed) return false;
    if (got != Got::message || connection.replies.count() != 1) continue;
    dispatcher_.received(endpoint, net::to_shared_bytes(connection.replies.frame(0)), Clock::now());
  }
  return true;
}

void IoLoop::take_dial_events(std::size_t endpoint) {
  while (const auto event = connections_[endpoint].dialer->next_event()) {
    // A broken connection may still hold replies. Read them before their requests are retried.
    while (event->is_down() && receive(endpoint)) {
    }
    dispatcher_.dialled(endpoint, *event, Clock::now());
  }
}

}  // namespace paxledger::client
