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

std::unique_ptr<curve::Handshake> handshake_with(std::shared_ptr<const curve::Keys> keys) {
  if (!keys) return nullptr;
  return std::make_unique<curve::Handshake>(std::move(keys), curve::Secrets::draw());
}

bool has_unread_bytes(const os::Descriptor& socket) {
  int count = 0;
  ::ioctl(socket.get(), FIONREAD, &count);
  return count > 0;
}

}  // namespace

Connection::Connection(net::Loop& loop, Tally& tally, LargeInputs& large_inputs,
                       os::Descriptor socket, MakeRole make_role, std::function<void()> closed,
                       std::shared_ptr<const curve::Keys> keys, const LinkWatch& link)
    : loop_(loop),
      tally_(tally),
      large_inputs_(large_inputs),
      socket_(std::move(socket)),
      make_role_(std::move(make_role)),
      closed_(std::move(closed)),
      opened_at_(loop.now()),
      session_(kDecoderLimits, handshake_with(std::move(keys)), output_),
      link_(link) {
  tune_connection(socket_);
  wake();
}

Connection::~Connection() {
  large_inputs_.remove(*this);
  if (watched_ != 0) loop_.unwatch(socket_.get());
  socket_ = {};
}

std::size_t Connection::held_bytes() const {
  return input_bytes() + (role_ ? role_->held_bytes() : 0);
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
    if (count < 0) link_.note_error(errno);
    on_end_of_input();
    return false;
  }
  read_at_ = loop_.now();
  std::span<char> bytes(buffer.data(), static_cast<std::size_t>(count));
  while (is_open()) {
    const zmtp::Event event = session_.next(bytes);
    if (event == zmtp::Event::none) break;
    handle(event);
  }
  large_inputs_.update(*this);
  if (wants_shut_) wake();
  return is_open();
}

void Connection::on_end_of_input() {
  if (session_.is_inside_message()) tally_.refuse(MessageRefusal::incomplete);
  if (link_.has_timed_out()) return give_up_link();
  if (const auto refusal = session_.refusal_by_peer()) return refuse(refusal->reason, refusal->why);
  close();
}

void Connection::handle(zmtp::Event event) {
  const zmtp::Decoder& decoder = session_.decoder();
  switch (event) {
    case zmtp::Event::ready:
      return complete_handshake();
    case zmtp::Event::ping:
      heartbeats_.on_ping(decoder.data(), decoder.time_to_live());
      return wake();
    case zmtp::Event::failed:
      return refuse(session_.refusal().reason, session_.refusal().why);
    default:
      return role_->on_event(event, decoder);
  }
}

void Connection::complete_handshake() {
  session_.accept();
  link_.begin(socket_, peer().type);
  role_ = make_role_(*this);
  invariant(role_ || !is_open(), "a peer gets a role, or is refused");
}

void Connection::resume() {
  if (!is_paused_ || !may_read()) return;
  heartbeats_.on_resume(loop_.now() - read_at_, loop_.now());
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
  wake();
  output_.append_part(messages, offset, count);
}

void Connection::wake() {
  if (std::exchange(is_flush_due_, true)) return;
  loop_.at_flush(callbacks_.guarded([this] { flush(); }));
}

void Connection::answer_pings() {
  if (!heartbeats_.owes_pongs() || !can_write() || output_.is_inside_message()) return;
  const std::string pongs = heartbeats_.take_pongs(socket_.get(), read_at_, loop_.now());
  if (output_.size() < kPongBacklogMax) output_.tail() += pongs;
}

void Connection::flush() {
  is_flush_due_ = false;
  answer_pings();
  if (can_write() && output_.empty() && role_) role_->on_output_empty();
  if (can_write() && !output_.empty()) {
    can_write_ = output_.write_to(socket_.get());
    if (!can_write_) link_.note_error(errno);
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
  return !session_.is_inside_message() && (silence == Duration::zero() || silence >= kIdleAfter);
}

void Connection::shut_if_quiet() {
  const bool is_quiet = !has_unread_bytes(socket_) && (!waits_for_gap_ || is_in_gap());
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
  if (!role_) return check_handshake_time();
  const Instant now = loop_.now();
  if (link_.must_give_up(socket_, wants_shut_, now)) return give_up_link();
  if (has_outlived_ping()) {
    reset_at_close(socket_);
    return refuse(PeerRefusal::heartbeat,
                  "the program has been silent for longer than its own ZMQ_HEARTBEAT_TTL");
  }
  resume();
  if (is_paused_ && can_write_ && output_.empty())
    heartbeats_.keep_alive(socket_.get(), session_, now);
  if (can_write_ && (wants_shut_ || heartbeats_.owes_pongs())) wake();
  role_->tick(now);
}

void Connection::check_handshake_time() {
  if (loop_.now() - opened_at_ < kHandshakeTimeMax) return;
  if (!peer_address_of(socket_)) return close();  // The front has dialed, and nothing has answered.
  refuse(PeerRefusal::no_greeting,
         "the program has sent no greeting within 10 s" + session_.advice_for_silence());
}

// Only the time in which the front has been reading counts. Unread bytes show that the front itself
// has stood still.
bool Connection::has_outlived_ping() const {
  const Duration silence = loop_.now() - std::max(read_at_, resumed_at_);
  return !is_paused_ && heartbeats_.has_expired(silence) && !has_unread_bytes(socket_);
}

void Connection::give_up_link() {
  ++tally_.counters.lost_links;
  tally_.warn("link", "gave up a " + std::string(to_string(peer().type)) +
                          " socket, because its machine does not answer");
  link_.give_up(release_socket());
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
  if (is_open()) release_socket().reset();
}

os::Descriptor Connection::release_socket() {
  if (std::exchange(watched_, 0) != 0) loop_.unwatch(socket_.get());
  output_.clear();
  loop_.defer(callbacks_.guarded(closed_));
  return std::exchange(socket_, {});
}

}  // namespace paxledger::zeromq
