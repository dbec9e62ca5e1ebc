#include "servers/zeromq/sockets/connection.hpp"

#include <sys/ioctl.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>

#include "core/kv/topics/large_messages.hpp"
#include "core/recipes/frames.hpp"
#include "servers/zeromq/sockets/stream_socket.hpp"

namespace paxledger::zeromq {
namespace {

constexpr Duration kHandshakeTimeMax = std::chrono::seconds(10);
constexpr Duration kIdleAfter = std::chrono::milliseconds(300);
constexpr Duration kSilenceAfterShut = std::chrono::milliseconds(300);
constexpr Duration kTimeAfterShutMax = std::chrono::seconds(2);
constexpr Duration kStalledAfter = std::chrono::seconds(5);
constexpr std::size_t kReadBytes = std::size_t{256} << 10;
// Behind more output than this, a PING gets no PONG. Any bytes satisfy a heartbeat.
constexpr std::size_t kPongBacklogMax = std::size_t{64} << 10;

// The limits leave room for an envelope. The role checks the rest of a message exactly.
constexpr zmtp::Limits kDecoderLimits{
    .message_bytes = kv::kMessageBytesMax + (std::size_t{64} << 10),
    .frames = recipes::kFramesMax + 32};

// A peer with CURVE or PLAIN hangs up when it sees NULL, before it has named its own mechanism. So
// the front sends only its signature and version until it has the peer's whole greeting.
constexpr std::size_t kGreetingVersionBytes = 11;

std::string own_greeting() {
  std::string greeting;
  zmtp::append_greeting(greeting);
  return greeting;
}

}  // namespace

Connection::Connection(net::Loop& loop, Tally& tally, LargeInputs& large_inputs,
                       os::Descriptor socket, MakeRole make_role, std::function<void()> closed,
                       std::shared_ptr<const curve::Keys> keys)
    : loop_(loop),
      tally_(tally),
      large_inputs_(large_inputs),
      socket_(std::move(socket)),
      make_role_(std::move(make_role)),
      closed_(std::move(closed)),
      keys_(std::move(keys)),
      opened_at_(loop.now()),
      decoder_(kDecoderLimits) {
  tune_connection(socket_);
  out() += own_greeting().substr(0, kGreetingVersionBytes);
}

Connection::~Connection() {
  large_inputs_.remove(*this);
  if (watched_ != 0) loop_.unwatch(socket_.get());
  socket_ = {};
}

std::size_t Connection::held_bytes() const {
  return decoder_.held_bytes() + (role_ ? role_->held_bytes() : 0);
}

bool Connection::is_admitted_by(const curve::Keys* keys) const {
  return keys == nullptr && !keys_;
}

void Connection::on_ready(net::Selector::Events events) {
  constexpr auto kInput = net::Selector::kReadable | net::Selector::kHungUp;
  if (is_open() && (events & kInput) != 0) read();
  if (!output_.empty()) wake();
}

// --- input --------------------------------------------------------------------------------------

bool Connection::may_read() const {
  return !role_ || (role_->accepts_input() && large_inputs_.may_read(*this));
}

bool Connection::has_stalled() const {
  if (!is_open() || (role_ && !role_->accepts_input())) return true;
  return !is_paused_ && loop_.now() - std::max(read_at_, resumed_at_) >= kStalledAfter;
}

bool Connection::read() {
  if (!may_read()) {
    is_paused_ = true;
    wake();
    return false;
  }
  std::array<char, kReadBytes> buffer;
  const ssize_t count = ::read(socket_.get(), buffer.data(), buffer.size());
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return false;
  if (count <= 0) {
    if (decoder_.is_inside_message()) tally_.refuse(MessageRefusal::incomplete);
    close();
    return false;
  }
  read_at_ = loop_.now();
  std::string_view bytes(buffer.data(), static_cast<std::size_t>(count));
  while (is_open()) {
    const zmtp::Event event = decoder_.next(bytes);
    if (!has_greeted_ && decoder_.has_greeting()) {
      has_greeted_ = true;
      out() += own_greeting().substr(kGreetingVersionBytes);
    }
    if (event == zmtp::Event::none) break;
    handle(event);
  }
  large_inputs_.update(*this);
  if (wants_shut_) wake();
  return is_open();
}

void Connection::handle(zmtp::Event event) {
  switch (event) {
    case zmtp::Event::ready:
      return complete_handshake();
    case zmtp::Event::ping:
      return answer_ping(decoder_.data());
    case zmtp::Event::failed:
      return refuse_bytes();
    default:
      return role_->on_event(event, decoder_);
  }
}

void Connection::complete_handshake() {
  if (keys_) return refuse(PeerRefusal::mechanism, "the entry takes only sockets with CURVE");
  zmtp::append_ready(out(), zmtp::counterpart_of(peer().type));
  role_ = make_role_(*this);
  invariant(role_ || !is_open(), "a peer gets a role, or is refused");
}

void Connection::answer_ping(std::string_view context) {
  has_heartbeats_ = true;
  if (!is_inside_output_ && output_.size() < kPongBacklogMax) zmtp::append_pong(out(), context);
}

void Connection::refuse_bytes() {
  const std::string detail = printable(decoder_.data());
  switch (decoder_.failure()) {
    case zmtp::Failure::mechanism:
      return refuse(PeerRefusal::mechanism, "the program uses " + detail +
                                                ", but the front takes only sockets without keys "
                                                "or passwords (NULL)");
    case zmtp::Failure::socket_type:
      return refuse(PeerRefusal::socket_type,
                    "a " + detail + " socket is not served; use PUB, SUB, PUSH, PULL, REQ or REP");
    case zmtp::Failure::refused:
      return refuse(PeerRefusal::not_zmtp, "the program has refused the front: " + detail);
    case zmtp::Failure::old_version:
      return refuse(PeerRefusal::not_zmtp, "the program speaks ZMTP 2; use libzmq 4 or later");
    case zmtp::Failure::malformed:
      return refuse(PeerRefusal::not_zmtp, "the program has sent bytes that ZMTP 3 does not allow");
    default:
      return refuse(PeerRefusal::not_zmtp, "the program does not speak ZMTP 3");
  }
}

void Connection::resume() {
  if (!is_paused_ || !may_read()) return;
  resumed_at_ = loop_.now();
  is_paused_ = false;
  wake();
}

// --- output -------------------------------------------------------------------------------------

std::string& Connection::out() {
  wake();
  return output_.tail();
}

void Connection::send(SharedBytes bytes) {
  wake();
  output_.append(std::move(bytes));
}

void Connection::send_part(std::string_view messages, std::size_t offset, std::size_t count) {
  out() += messages.substr(offset, count);
  is_inside_output_ = offset + count < messages.size();
}

void Connection::wake() {
  if (std::exchange(is_flush_due_, true)) return;
  loop_.at_flush(callbacks_.guarded([this] { flush(); }));
}

void Connection::flush() {
  is_flush_due_ = false;
  if (can_write() && output_.empty() && role_) role_->on_output_empty();
  if (can_write() && !output_.empty()) {
    can_write_ = output_.write_to(socket_.get());
    if (can_write_ && output_.empty() && role_) role_->on_output_empty();
  }
  if (!is_open()) return;
  if (!can_write_) output_.clear();
  if (wants_shut_ && can_write_ && output_.empty()) shut_if_quiet();
  update_watch();
}

// A REQ socket that got its reply before the FIN would send its next request into this connection.
void Connection::shut() {
  waits_for_gap_ = false;
  if (std::exchange(wants_shut_, true) || !is_open()) return;
  hold_output_for_fin(socket_);
  wake();
}

void Connection::shut_in_gap() {
  shut();
  waits_for_gap_ = true;
}

// libzmq writes its queue in pieces of 8 KiB, and discards a message that it has begun when it sees
// the FIN. Its queue is empty if it has just written up to the end of a message, or has been
// silent.
bool Connection::is_in_gap() const {
  const Duration silence = loop_.now() - read_at_;
  return !decoder_.is_inside_message() && (silence == Duration::zero() || silence >= kIdleAfter);
}

void Connection::shut_if_quiet() {
  int waiting_bytes = 0;
  ::ioctl(socket_.get(), FIONREAD, &waiting_bytes);
  const bool is_quiet = waiting_bytes == 0 && (!waits_for_gap_ || is_in_gap());
  if (!is_quiet && !is_paused_) return;
  ::shutdown(socket_.get(), SHUT_WR);
  shut_at_ = loop_.now();
  can_write_ = false;
}

// A socket that waits for nothing must leave the set, or its hang-up would wake the loop for ever.
void Connection::update_watch() {
  const bool is_blocked = !output_.empty() && !is_flush_due_;
  const net::Selector::Events wanted =
      (is_paused_ ? 0 : net::Selector::kReadable) | (is_blocked ? net::Selector::kWritable : 0);
  if (wanted == watched_) return;
  if (wanted == 0) {
    loop_.unwatch(socket_.get());
  } else if (watched_ != 0) {
    loop_.change(socket_.get(), wanted, *this);
  } else if (!loop_.watch(socket_.get(), wanted, *this)) {
    return refuse(PeerRefusal::too_many_connections, "the system cannot watch more connections");
  }
  watched_ = wanted;
}

// --- time and the end ---------------------------------------------------------------------------

void Connection::tick() {
  if (!is_open()) return;
  if (!role_) {
    if (loop_.now() - opened_at_ < kHandshakeTimeMax) return;
    return refuse(PeerRefusal::no_greeting, "the program has sent no greeting within 10 s");
  }
  // The PINGs of a paused sender are not read. It would hang up if it heard nothing.
  if (is_paused_ && has_heartbeats_ && output_.empty() && !is_inside_output_)
    zmtp::append_pong(out(), {});
  if (wants_shut_ && can_write_) wake();
  resume();
  role_->tick(loop_.now());
}

void Connection::refuse(PeerRefusal reason, const std::string& why) {
  if (is_open()) tally_.refuse(reason, why);
  close();
}

bool Connection::has_ignored_shut() const {
  if (!shut_at_ || is_paused_) return false;
  const Instant now = loop_.now();
  return now - std::max(*shut_at_, read_at_) >= kSilenceAfterShut ||
         now - *shut_at_ >= kTimeAfterShutMax;
}

void Connection::reset() {
  constexpr int kLastReadsMax = 64;
  for (int i = 0; i < kLastReadsMax && is_open() && read(); ++i) {
  }
  if (is_open()) reset_at_close(socket_);
  close();
}

void Connection::close() {
  if (!is_open()) return;
  if (std::exchange(watched_, 0) != 0) loop_.unwatch(socket_.get());
  socket_ = {};
  output_.clear();
  loop_.defer(callbacks_.guarded(closed_));
}

}  // namespace paxledger::zeromq
