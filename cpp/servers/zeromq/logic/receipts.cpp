#include "servers/zeromq/logic/receipts.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/bytes.hpp"
#include "base/invariant.hpp"

namespace paxledger::zeromq {
namespace {

// Each PING costs the program a system call.
constexpr std::uint64_t kPingIntervalMax = 100;
constexpr std::uint64_t kMarkBytesMin = 1024;

// libzmq fills its queue, and then takes half a queue at a time. So with a tenth of the queue, a
// PING lies exactly where it stops reading.
std::uint64_t ping_interval_for(std::uint64_t resend) {
  if (resend == 0) return kPingIntervalMax;
  return std::clamp<std::uint64_t>(resend / 10, 1, kPingIntervalMax);
}

}  // namespace

Receipts::Receipts(std::uint64_t resend, std::uint64_t tag)
    : tag_(tag),
      held_back_(resend == 0 ? 0 : resend + 2),
      ping_interval_(ping_interval_for(resend)) {}

// --- PING and PONG ------------------------------------------------------------------------------

// The first PINGs follow message 1, 2, 4, and so on, so that even the shortest connection makes
// progress.
std::uint64_t Receipts::until_ping() const {
  if (sent_ < single_pings_) return 1;
  const std::uint64_t regular = ping_interval_ - (inherited_.total + sent_) % ping_interval_;
  return sent_ < ping_interval_ ? std::min(regular, std::bit_ceil(sent_ + 1) - sent_) : regular;
}

std::string Receipts::take_ping() {
  std::string context;
  if (std::exchange(asked_, sent_) == sent_) return context;
  append_le(context, sent_);
  append_le(context, static_cast<std::uint32_t>(tag_));
  return context;
}

bool Receipts::on_pong(std::string_view context) {
  if (context.size() != sizeof(sent_) + sizeof(std::uint32_t)) return false;
  const auto count = read_le<std::uint64_t>(context, 0);
  const auto tag = read_le<std::uint32_t>(context, sizeof(sent_));
  if (tag != static_cast<std::uint32_t>(tag_) || count > asked_) return false;
  note_received(count);
  return true;
}

void Receipts::note_received(std::uint64_t count) {
  received_ = std::max(received_, count);
  confirmed_ = std::max(confirmed_, count);
  while (!marks_.empty() && marks_.front().messages <= received_) marks_.pop_front();
}

// --- bytes --------------------------------------------------------------------------------------

void Receipts::note_bytes(std::uint64_t bytes) {
  sent_bytes_ += bytes;
  const bool is_near =
      marks_.size() >= 2 && sent_bytes_ - marks_[marks_.size() - 2].bytes < kMarkBytesMin;
  if (is_near) marks_.pop_back();
  marks_.push_back({sent_, sent_bytes_});
}

std::uint64_t Receipts::messages_before_last(std::uint64_t bytes) const {
  if (bytes > sent_bytes_) return 0;
  const auto behind = std::ranges::upper_bound(marks_, sent_bytes_ - bytes, {}, &Mark::bytes);
  return behind == marks_.begin() ? 0 : std::prev(behind)->messages;
}

void Receipts::on_bytes_read(std::uint64_t unread, std::uint64_t buffered) {
  confirmed_ = std::max(confirmed_, messages_before_last(unread));
  note_received(messages_before_last(holds_back() ? unread + buffered : unread));
}

// --- settling -----------------------------------------------------------------------------------

void Receipts::on_acknowledgement() {
  if (acknowledged_ == sent_) counts_acknowledgements_ = false;
  if (counts_acknowledgements_) note_received(++acknowledged_);
}

Receipts::Kept Receipts::kept() const {
  return {.messages = inherited_.messages + received_ - settled_,
          .total = inherited_.total + received_};
}

void Receipts::inherit(const Kept& kept, bool has_queue_per_connection) {
  invariant(settled_ == 0 && acknowledged_ == 0,
            "inherited messages are settled before the others");
  inherited_ = kept;
  // It will probably hang up again within one queue. With exact receipts, nothing then comes twice.
  single_pings_ = held_back_;
  if (has_queue_per_connection) settles_from_ = 2 * held_back_;
}

std::size_t Receipts::take_settled() {
  const std::uint64_t received = received_ < settles_from_ ? 0 : inherited_.messages + received_;
  const std::uint64_t by_receipts = received - std::min(received, held_back_);
  const std::uint64_t settled = std::max({settled_, by_receipts, acknowledged_});
  return settled - std::exchange(settled_, settled);
}

}  // namespace paxledger::zeromq
