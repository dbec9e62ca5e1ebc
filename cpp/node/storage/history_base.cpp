// The part of HistoryKeeper that rolls the base forward (history/base.hpp).
#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "history/base_source.hpp"
#include "node/clock.hpp"
#include "node/storage/history_keeper.hpp"
#include "storage/disk/height_files.hpp"
#include "storage/disk/large_files.hpp"

namespace paxledger::node {

using std::chrono::milliseconds;

void HistoryKeeper::offer_state(const kv::StateMachine& state) {
  if (!wants_state_) return;
  const std::lock_guard lock(mutex_);
  offered_ = {state.tree(), state.revision()};
  wants_state_ = false;
}

Height HistoryKeeper::permit_pruning(Height first_wanted) {
  const history::Base* const base = store_.base();
  const Height has = base == nullptr ? Height(0) : base->height();
  const Height wanted(std::max(first_wanted, store_.first()).value() - 1);
  const bool is_due = wanted > has || (base != nullptr && base->is_damaged());
  if (is_due && !is_rolling_ && !blocks_->is_disk_full() && monotonic_now() >= next_roll_) {
    is_rolling_ = true;
    thread_.run([this, height = std::max(wanted, has)] { roll_base(height); });
  }
  // Freeing space comes first. The next base has what is still current then.
  const bool cannot_wait = blocks_->is_disk_full() || (has_roll_failed_ && !is_rolling_);
  return cannot_wait ? Height(UINT64_MAX) : has;
}

Result<history::State> HistoryKeeper::await_state() {
  wants_state_ = true;
  while (wants_state_) {
    if (auto runs = thread_.sleep(milliseconds(2)); !runs) return runs.error();
  }
  const std::lock_guard lock(mutex_);
  return *std::exchange(offered_, std::nullopt);
}

Result<void> HistoryKeeper::write_base(Height height, Duration& worked) {
  // A copy of the state keeps alive what is overwritten meanwhile.
  constexpr Duration kStateAgeMax = milliseconds(500);
  const auto source = std::make_shared<history::BaseSource>(height);
  std::shared_ptr<history::State> state;
  Instant state_time;
  const auto next = [&]() -> Result<std::optional<std::string>> {
    if (state == nullptr || monotonic_now() - state_time > kStateAgeMax) {
      auto offered = await_state();
      if (!offered) return offered.error();
      state = std::make_shared<history::State>(std::move(*offered));
      state_time = monotonic_now();
    }
    const Instant began = monotonic_now();
    auto entries = in_block_thread<std::optional<std::string>>([=, this](auto& blocks) {
      return read<std::optional<std::string>>(
          blocks, state->revision, [&](auto& reader) { return source->next(reader, *state); });
    });
    worked += monotonic_now() - began;
    return entries;
  };
  return history::write_base(store_.disk(), store_.directory(), height, next);
}

void HistoryKeeper::roll_base(Height height) {
  constexpr int kRestPerWork = 4;
  constexpr Duration kRestAfterFailure = std::chrono::minutes(1);
  Duration worked{};
  auto rolled = write_base(height, worked);
  if (!rolled && rolled.error().code == ErrorCode::shutting_down) return;
  const auto used = in_block_thread<bool>([=, this](auto& /*blocks*/) -> Result<bool> {
    const auto done = rolled ? store_.use_base(height) : rolled;
    if (!done) spdlog::error("cannot keep the values of old blocks: {}", done.error().message);
    is_rolling_ = false;
    has_roll_failed_ = !done;
    next_roll_ = monotonic_now() + (done ? kRestPerWork * worked : kRestAfterFailure);
    return done.ok();
  });
  if (!used || !*used) return;
  // The next start removes what stays.
  const auto heights =
      storage::list_heights(store_.disk(), store_.directory(), history::kBaseSuffix);
  for (const Height old : heights ? *heights : std::vector<Height>()) {
    const std::string name = storage::height_name(old, history::kBaseSuffix);
    if (old < height)
      (void)storage::remove_steadily(store_.disk(), store_.directory() + "/" + name, {});
  }
}

}  // namespace paxledger::node
