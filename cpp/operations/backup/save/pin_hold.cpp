#include "operations/backup/save/pin_hold.hpp"

#include <condition_variable>
#include <mutex>

namespace paxledger::backup {
namespace {

// An operator's `prune` waits only a few seconds for a backup that is silent.
constexpr Duration kPinRenewalInterval = std::chrono::seconds(1);

// A node that misses this may still have the blocks. If too few do, the backup reports it.
void hold_pins(const BackupSource& source) {
  for (const std::size_t endpoint : source.endpoints()) {
    source.client().admin("messages", R"({"places":[]})", {kPinRenewalInterval, endpoint},
                          [](const client::Outcome& /*answer*/) {});
  }
}

void renew_pins(const std::stop_token& stop, const BackupSource& source) {
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  const auto is_stopped = [&stop] { return stop.stop_requested(); };
  while (!stopped.wait_for(lock, stop, kPinRenewalInterval, is_stopped)) hold_pins(source);
}

}  // namespace

PinHold::PinHold(const BackupSource& source) : renewals_(renew_pins, std::cref(source)) {
  hold_pins(source);
}

}  // namespace paxledger::backup
