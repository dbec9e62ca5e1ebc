#include "servers/zeromq/sockets/socket_receipts.hpp"

#include <algorithm>
#include <atomic>
#include <tuple>

namespace paxledger::zeromq {
namespace {

// The libraries read 8 KiB at a time, and keep them while their queue is full.
constexpr std::uint64_t kLibraryBufferBytes = std::uint64_t{16} << 10;
constexpr std::uint64_t kRemoteBufferBytes = 10'000'000;  // of the kernel of another machine
constexpr std::uint64_t kPingBytes = 21;
// From this size on, a batch gets its PING at once, because the padding adds little.
constexpr std::uint64_t kLoneBatchBytesMax = std::uint64_t{64} << 10;
constexpr Duration kPauseBeforeLonePing = std::chrono::milliseconds(5);

constexpr Duration kLookPauseMin = std::chrono::milliseconds(1);
constexpr Duration kLookPauseMax = std::chrono::milliseconds(100);
constexpr Duration kProbeLookPauseMax = std::chrono::milliseconds(20);
// A socket with room in its queue answers the probe within this time, once its machine has it.
constexpr Duration kProbeAnswerTimeMax = std::chrono::milliseconds(150);
// By default, libzmq reconnects after 100 to 200 ms.
constexpr Duration kReconnectTimeMin = std::chrono::milliseconds(80);
constexpr Duration kReconnectTimeMax = std::chrono::milliseconds(250);

std::uint64_t next_ping_tag() {
  static std::atomic<std::uint64_t> last = 0;
  return ++last;
}

}  // namespace

SocketReceipts::SocketReceipts(Connection& connection, net::Loop& loop,
                               const config::ZeromqEntry& entry, std::function<void()> changed)
    : connection_(connection),
      loop_(loop),
      is_dialed_(entry.connects),
      changed_(std::move(changed)),
      host_(host_of_peer(connection.descriptor())),
      counts_(entry.resend, next_ping_tag()),
      look_pause_(kLookPauseMin) {}

// libzmq 4.1 greets as later versions of ZMTP 3.0 do, and would hand a PING to the program.
bool SocketReceipts::takes_pings() const {
  return connection_.peer().has_commands || connection_.has_heartbeats();
}

bool SocketReceipts::needs_kernel() const {
  return !connection_.peer().has_commands && !has_ponged_;
}

std::uint64_t SocketReceipts::room() const {
  if (returned_ == Return::probing) return counts_.sent() == 0 ? 1 : 0;
  return counts_.until_ping();
}

void SocketReceipts::note_sent(std::uint64_t count, std::uint64_t bytes) {
  const bool is_ping_due = count >= counts_.until_ping();
  counts_.note_sent(count);
  unasked_bytes_ += bytes;
  sent_at_ = loop_.now();
  if (returned_ == Return::probing) probe_bytes_ = bytes;
  if (needs_kernel()) counts_.note_bytes(bytes);
  if (is_ping_due) ping();
}

// With heartbeats, libzmq aborts at its own PING anyway. Other libraries speak ZMTP 3.0.
bool SocketReceipts::is_endangered_by_pings() const {
  return connection_.peer().has_commands && !connection_.has_heartbeats() &&
         returned_ == Return::other_socket;
}

void SocketReceipts::ask() {
  if (!is_endangered_by_pings() || unasked_bytes_ >= kLoneBatchBytesMax) return ping();
  ping_alone();
}

void SocketReceipts::ping() {
  if (counts_.needs_ping() && is_endangered_by_pings()) zmtp::append_padding(connection_.out());
  write_ping();
}

// A socket that owes a PONG may be stalled, and would later read all that has come meanwhile.
// With `resend: 0` there is no pause, because a program that ends within it would get repeats.
void SocketReceipts::ping_alone() {
  if (!counts_.needs_ping() || counts_.awaits_pong() || connection_.is_sending_parts()) return;
  const Duration left = sent_at_ + kPauseBeforeLonePing - loop_.now();
  if (!holds_back() || left <= Duration::zero()) return write_ping();
  if (!ping_timer_.is_pending()) ping_timer_ = loop_.after(left, [this] { ping_alone(); });
}

void SocketReceipts::write_ping() {
  const std::string context = counts_.take_ping();
  if (!context.empty() && takes_pings()) zmtp::append_ping(connection_.out(), context);
  unasked_bytes_ = 0;
  look_soon();
}

void SocketReceipts::on_pong(std::string_view context) {
  if (!counts_.on_pong(context)) return;
  has_ponged_ = true;
  if (returned_ == Return::probing) returned_ = Return::other_socket;
  ping_alone();
  changed_();
}

void SocketReceipts::on_acknowledgement() {
  counts_.on_acknowledgement();
  changed_();
}

std::size_t SocketReceipts::take_settled() {
  return returned_ == Return::probing ? 0 : counts_.take_settled();
}

// --- questions to the kernel --------------------------------------------------------------------

bool SocketReceipts::needs_look() const {
  if (!connection_.is_open()) return false;
  if (returned_ == Return::probing) return true;
  return counts_.unconfirmed() > 0 && (needs_kernel() || (holds_back() && !has_sought_process_));
}

void SocketReceipts::look_soon() {
  if (look_timer_.is_pending() || !needs_look()) return;
  Duration pause = needs_kernel() ? look_pause_ : kLookPauseMax;
  if (returned_ == Return::probing) pause = kProbeLookPauseMax;
  look_timer_ = loop_.after(pause, [this] { look(); });
}

void SocketReceipts::look() {
  if (!needs_look()) return;
  const int socket = connection_.descriptor();
  if (connection_.has_heartbeats() && !std::exchange(has_sought_process_, true)) {
    process_ = process_of_peer(socket);
  }
  const auto before = std::tuple(counts_.unconfirmed(), counts_.unreceived(), returned_);
  const bool asks_kernel = needs_kernel() || returned_ == Return::probing;
  if (auto unread = asks_kernel ? unread_bytes_of(socket) : std::nullopt) {
    unread->count += connection_.output_bytes();
    if (returned_ == Return::probing) {
      look_at_probe(*unread);
    } else {
      const std::uint64_t buffered = unread->is_local ? kLibraryBufferBytes : kRemoteBufferBytes;
      counts_.on_bytes_read(unread->count, buffered);
    }
  }
  const bool has_changed =
      before != std::tuple(counts_.unconfirmed(), counts_.unreceived(), returned_);
  look_pause_ = has_changed ? kLookPauseMin : std::min(2 * look_pause_, kLookPauseMax);
  look_soon();
  if (has_changed) changed_();
}

// --- a socket that returns ----------------------------------------------------------------------

std::optional<Absence> SocketReceipts::absence(bool is_inside_message) const {
  const bool was_stalled =
      (is_inside_message || counts_.unreceived() > 0) && returned_ != Return::probing;
  const bool gives_receipts = has_ponged_ || returned_ == Return::same_socket;
  if (!holds_back() || !connection_.has_heartbeats() || !gives_receipts || !was_stalled) {
    return std::nullopt;
  }
  return Absence{loop_.now(), host_, process_, counts_.kept()};
}

bool SocketReceipts::may_end(const Absence& absence) const {
  if (absence.host != host_ || loop_.now() - absence.since > Absence::kTimeMax) return false;
  return !absence.process || is_peer_in_process(connection_.descriptor(), *absence.process);
}

void SocketReceipts::expect(const Absence& absence) {
  invariant(counts_.sent() == 0, "a return is recognized before the first message");
  expected_ = absence;
  counts_.ignore_acknowledgements();  // They may be for its old queue.
  process_ = absence.process;
  has_sought_process_ = process_.has_value();
  const Duration away = loop_.now() - absence.since;
  const bool is_on_time = (is_dialed_ || away >= kReconnectTimeMin) && away <= kReconnectTimeMax;
  if (process_ && is_on_time) return accept_return();
  if (!connection_.peer().has_commands || is_dialed_) return;
  returned_ = Return::probing;
  look_soon();
}

// A stalled socket has read the probe, and perhaps not the PING and the PONGs behind it.
void SocketReceipts::look_at_probe(const UnreadBytes& unread) {
  const Instant now = loop_.now();
  if (counts_.sent() == 0) {
    if (now - expected_.since > 2 * Absence::kTimeMax) returned_ = Return::other_socket;
    return;
  }
  const std::uint64_t left_max =
      unread.is_local ? std::min(probe_bytes_ + kPingBytes - 1, kLibraryBufferBytes) : 0;
  if (!probe_delivered_at_ && unread.count <= left_max) probe_delivered_at_ = now;
  if (probe_delivered_at_ && now - *probe_delivered_at_ >= kProbeAnswerTimeMax) accept_return();
}

void SocketReceipts::accept_return() {
  returned_ = Return::same_socket;
  counts_.inherit(expected_.kept, is_dialed_);
}

}  // namespace paxledger::zeromq
