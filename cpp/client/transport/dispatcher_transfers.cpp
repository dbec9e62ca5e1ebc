// Large requests and replies: telling a slow link from a silent node.
#include <algorithm>
#include <utility>

#include "client/transport/dispatcher.hpp"

namespace paxledger::client {
namespace {

// Even a link of 5 Mbit/s carries fewer bytes than this in a small part of an attempt's time.
constexpr std::size_t kLargeBytes = std::size_t{32} << 10;
// A byte travels four times at 5 Mbit/s: to the node, to the leader, and to two followers.
constexpr Duration kTimePerByte = 4 * std::chrono::nanoseconds(1600);

}  // namespace

void Dispatcher::measured(std::size_t endpoint, const net::TcpState& tcp, Clock::time_point now) {
  Link& link = links_[endpoint];
  const auto before = std::exchange(link.tcp, tcp);
  if (!before) return;
  // The kernel of a paused process acknowledges small requests too, so a backlog must be moving.
  const bool is_sending = tcp.bytes_acknowledged > before->bytes_acknowledged &&
                          before->unacknowledged_bytes >= kLargeBytes;
  if (is_sending || tcp.bytes_received > before->bytes_received) link.last_transfer = now;
  if (tcp.bytes_received > before->bytes_received) link.received_during_check = true;
}

// A large write may take seconds between the nodes. A small local read shows that the node lives.
void Dispatcher::probe_if_silent(const Request& request, Clock::time_point now) {
  Link& link = links_[request.endpoint];
  const auto* write = std::get_if<Write>(&request.body);
  if (write == nullptr || request.phase != Phase::sent || link.sent_bytes < kLargeBytes ||
      link.probe_id != 0 ||
      now - std::max(link.last_reply, link.last_probe_reply) < request.attempt_timeout / 4) {
    return;
  }
  // The probe reads the key just after that of the write. The user may read it, and it is unlikely
  // to have a value.
  const auto command = kv::parse_command(write->bytes.view());
  if (!command) return;
  std::string key;
  kv::for_each_access(command->operation, [&key](const kv::KeyAccess& access) {
    if (key.empty()) key = std::string(access.key.substr(0, kv::kKeyBytesMax - 1)) + '\0';
  });
  if (key.empty()) return;
  link.probe_id = ++last_id_;
  link.probe = wire::GetRequest{
      .id = link.probe_id, .consistency = kv::Consistency::local, .key = SharedBytes(key)};
}

bool Dispatcher::is_on_its_way(const Request& request, Clock::time_point now) const {
  const Link& link = links_[request.endpoint];
  if (now - link.last_transfer < request.attempt_timeout) return true;
  const bool is_alive = now - link.last_probe_reply < kBusyNodeFactor * request.attempt_timeout;
  const bool is_busy = now - link.last_reply < request.attempt_timeout;
  const Duration transfer = kTimePerByte * static_cast<std::int64_t>(link.sent_bytes);
  return (is_alive || is_busy) && link.sent_bytes >= kLargeBytes &&
         now - request.since < request.attempt_timeout + transfer;
}

}  // namespace paxledger::client
