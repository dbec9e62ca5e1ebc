#include "network/net/sockets/intake.hpp"

#include <algorithm>
#include <utility>

namespace paxledger::net {

// Besides the queue, one message may be on its way into it and one on its way out.
Intake::Intake(std::size_t frame_bytes_max, std::size_t queued_messages_max)
    : frame_bytes_max_(frame_bytes_max),
      held_max_((queued_messages_max + 2) * (frame_bytes_max + FrameMeter::kFrameOverhead) +
                kOwnBytes) {}

std::size_t Intake::Connection::excess() const {
  return meter.held() - std::min(meter.held(), kOwnBytes);
}

void Intake::add(int connection, bool refused) {
  remove(connection);
  connections_.emplace(connection,
                       Connection{.meter = FrameMeter(frame_bytes_max_), .closed = refused});
}

void Intake::remove(int connection) {
  const auto found = connections_.find(connection);
  if (found == connections_.end()) return;
  reserve(found->second, 0);
  connections_.erase(found);
}

Intake::Verdict Intake::before_read(int connection, Instant now) {
  Connection& it = connections_.at(connection);
  if (it.closed || it.meter.held() > held_max_) return close(it);
  if (it.excess() > it.reserved) {
    if (reserved_ - it.reserved + it.excess() > kSharedBytes) {
      it.waiting_since = std::min(it.waiting_since, now);
      return now - it.waiting_since > kWaitMax ? close(it) : Verdict::wait;
    }
    if (it.reserved == 0 || it.waiting_since != Instant::never()) it.progressed = now;
    reserve(it, it.excess());
  }
  it.waiting_since = Instant::never();
  return Verdict::read;
}

bool Intake::writes_first(int connection) {
  Connection& it = connections_.at(connection);
  return it.meter.expects_mechanism() && !std::exchange(it.wrote_first, true);
}

bool Intake::after_read(int connection, std::string_view bytes, Instant now) {
  Connection& it = connections_.at(connection);
  it.unrewarded_bytes += bytes.size();
  if (it.unrewarded_bytes >= kProgressBytes) {
    it.unrewarded_bytes = 0;
    it.progressed = now;
  }
  if (!it.meter.feed(bytes)) close(it);
  return !it.closed;
}

void Intake::delivered(int connection, std::size_t frame_bytes) {
  const auto found = connections_.find(connection);
  if (found == connections_.end()) return;
  Connection& it = found->second;
  it.meter.delivered(frame_bytes);
  reserve(it, std::min(it.reserved, it.excess()));
}

std::vector<int> Intake::evict_stalled(Instant now) {
  std::vector<int> stalled;
  if (now < next_eviction_) return stalled;
  next_eviction_ = now + std::chrono::milliseconds(100);
  for (auto& [connection, it] : connections_) {
    if (it.reserved == 0 || now - it.progressed <= kProgressTime) continue;
    close(it);
    stalled.push_back(connection);
  }
  return stalled;
}

void Intake::reserve(Connection& connection, std::size_t bytes) {
  reserved_ = reserved_ - connection.reserved + bytes;
  connection.reserved = bytes;
}

Intake::Verdict Intake::close(Connection& connection) {
  connection.closed = true;
  reserve(connection, 0);
  return Verdict::close;
}

}  // namespace paxledger::net
