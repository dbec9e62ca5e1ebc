#include "client/transport/dispatch/transfer_meter.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace paxledger::client {
namespace {

// Even a link of 5 Mbit/s carries fewer bytes than this in a small part of an attempt's time.
constexpr std::size_t kLargeBytes = std::size_t{32} << 10;
// A byte travels four times at 5 Mbit/s: to the node, to the leader, and to two followers.
constexpr Duration kTimePerByte = 4 * std::chrono::nanoseconds(1600);

// Returns the key just after that of the write, or nothing if the write has no key. The user may
// read that key, and it is unlikely to have a value.
std::string key_to_probe(const Write& write) {
  std::string key;
  const auto command = kv::parse_command(write.bytes.view());
  if (!command) return key;
  kv::for_each_access(command->operation, [&key](const kv::KeyAccess& access) {
    if (key.empty()) key = std::string(access.key.substr(0, kv::kKeyBytesMax - 1)) + '\0';
  });
  return key;
}

}  // namespace

bool TransferMeter::measured(const net::TcpState& tcp, Clock::time_point now) {
  const auto before = std::exchange(tcp_, tcp);
  if (!before) return false;
  // The kernel of a paused process acknowledges small requests too, so a backlog must be moving.
  const bool is_sending = tcp.bytes_acknowledged > before->bytes_acknowledged &&
                          before->unacknowledged_bytes >= kLargeBytes;
  const bool is_receiving = tcp.bytes_received > before->bytes_received;
  if (is_sending || is_receiving) last_transfer_ = now;
  return is_receiving;
}

bool TransferMeter::take_reply(std::uint64_t id, Clock::time_point now) {
  restart();
  if (id == 0 || id != probe_id_) return false;
  probe_id_ = 0;
  last_probe_reply_ = now;
  return true;
}

void TransferMeter::probe_if_silent(const Request& request, const Backlog& backlog, RequestIds& ids,
                                    Clock::time_point now) {
  const auto* const write = std::get_if<Write>(&request.body);
  if (write == nullptr || request.phase != Phase::sent) return;
  if (backlog.bytes < kLargeBytes || probe_id_ != 0) return;
  if (now - std::max(backlog.last_reply, last_probe_reply_) < request.attempt_timeout / 4) return;
  std::string key = key_to_probe(*write);
  if (key.empty()) return;
  probe_id_ = ids.next();
  unsent_ = wire::GetRequest{
      .id = probe_id_, .consistency = kv::Consistency::local, .key = SharedBytes(std::move(key))};
}

bool TransferMeter::is_on_its_way(const Request& request, const Backlog& backlog,
                                  Clock::time_point now) const {
  if (now - last_transfer_ < request.attempt_timeout) return true;
  const bool is_alive = now - last_probe_reply_ < kBusyNodeFactor * request.attempt_timeout;
  const bool is_busy = now - backlog.last_reply < request.attempt_timeout;
  const Duration transfer = kTimePerByte * static_cast<std::int64_t>(backlog.bytes);
  return (is_alive || is_busy) && backlog.bytes >= kLargeBytes &&
         now - request.since < request.attempt_timeout + transfer;
}

void TransferMeter::forget_connection() {
  tcp_.reset();
  unsent_.reset();
  probe_id_ = 0;
}

}  // namespace paxledger::client
