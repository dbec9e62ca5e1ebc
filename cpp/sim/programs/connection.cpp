#include "sim/programs/connection.hpp"

namespace paxledger::sim {

void Pipe::reset(Duration delay) {
  if (is_closed_) return;
  arrivals_.clear();
  add(std::nullopt, delay);
}

void Pipe::add(std::optional<SharedBytes> packet, Duration delay) {
  if (is_closed_) return;
  is_closed_ = !packet;
  delay += environment_.draw_latency();
  arrivals_.push_back({environment_.world.now() + delay, std::move(packet)});
  if (!std::exchange(is_delivering_, true)) environment_.after(delay, [this] { deliver(); });
}

void Pipe::deliver() {
  constexpr auto kRetryPause = std::chrono::milliseconds(5);
  const Instant now = environment_.world.now();
  const bool is_stalled = now < stalled_until_ && !environment_.is_calm;
  if (is_stalled || receiver_.is_paused()) {
    return environment_.after(kRetryPause, [this] { deliver(); });
  }

  while (!arrivals_.empty() && arrivals_.front().at <= now) {
    const std::optional<SharedBytes> packet = std::move(arrivals_.front().packet);
    arrivals_.pop_front();
    if (packet) {
      receiver_.receive(*packet);
    } else {
      receiver_.closed();
    }
  }
  is_delivering_ = !arrivals_.empty();
  if (is_delivering_) environment_.after(arrivals_.front().at - now, [this] { deliver(); });
}

}  // namespace paxledger::sim
