#include "servers/zeromq/stopping.hpp"

#include <algorithm>

namespace paxledger::zeromq {
namespace {

// The roles end their connections when they are done. Those that are not by `shut_at` get no more
// output, and are read until their programs hang up.
void stop_side(net::Loop& loop, std::span<const std::unique_ptr<Entry>> entries, Side side,
               Instant shut_at, Instant give_up_at) {
  const auto is_done = [&] {
    for (const auto& entry : entries) entry->hand_over_if_done();
    return std::ranges::none_of(entries,
                                [side](const auto& entry) { return entry->is_busy(side); });
  };
  for (const auto& entry : entries) entry->drain(side);
  run_until(loop, is_done, shut_at);
  for (const auto& entry : entries) entry->shut(side);
  run_until(loop, is_done, give_up_at);
}

}  // namespace

// What ends on other threads does not wake the loop, so it looks often.
void run_until(net::Loop& loop, const std::function<bool()>& is_done, Instant deadline) {
  while (!is_done() && loop.now() < deadline) loop.turn(std::chrono::milliseconds(5));
}

void stop_entries(net::Loop& loop, std::span<const std::unique_ptr<Entry>> entries) {
  using namespace std::chrono_literals;
  if (entries.empty()) return;
  const Instant began = loop.now();
  stop_side(loop, entries, Side::senders, began + 4s, began + 5s);
  for (const auto& entry : entries) entry->reset_senders();
  // The subscribers get the last messages that were stored.
  run_until(
      loop, [] { return false; }, loop.now() + 20ms);
  stop_side(loop, entries, Side::readers, loop.now() + 1500ms, began + 7s);
  for (const auto& entry : entries) entry->finish();
}

}  // namespace paxledger::zeromq
