#include "disk/upkeep/chores/scrubber.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "disk/upkeep/repair/needs.hpp"

namespace paxledger::upkeep {

Scrubber::Scrubber(Context& context)
    : context_(context),
      completed_(context.disk, context.paths.root, ".scrubbed"),
      position_(context.disk, context.paths.root, ".scrubbing"),
      started_(context.host.now()),
      not_before_(started_),
      log_renewed_(started_),
      bytes_read_(context.options.counters.bytes_scrubbed) {}

void Scrubber::request(Upkeep::Verified verified) {
  requests_.push_back(std::move(verified));
  hurries_ = true;
}

void Scrubber::describe(Status& status) const {
  status.scrub_interval = context_.options.scrub_interval;
  status.counters.bytes_scrubbed = bytes_read_;
  if (const auto time = completed_.value()) status.scrub_completed = Timestamp(*time);
  status.scrub_percent.reset();
  if (!position_.value() || !status.scrub_interval) return;
  const HeightRange all{context_.blocks.first(), context_.blocks.height()};
  const HeightRange done = all.from(Height(*position_.value()).next());
  status.scrub_percent = static_cast<std::uint32_t>(100 * done.count() / (all.count() + 1));
}

bool Scrubber::is_due() const {
  const auto& interval = context_.options.scrub_interval;
  const Instant now = context_.host.now();
  if (!interval || context_.situation.is_catching_up || now < not_before_) return false;
  if (position_.value()) return true;
  if (!completed_.value())
    return now - started_ >= std::min<Duration>(*interval, std::chrono::hours(1));
  // A time in the future comes from a wrong clock, and must not put off the scrub.
  const std::uint64_t wall = context_.situation.wall.microseconds();
  const std::uint64_t last = *completed_.value();
  const std::uint64_t distance = wall > last ? wall - last : last - wall;
  return distance >= static_cast<std::uint64_t>(*interval / std::chrono::microseconds(1));
}

// A repair that waits counts too. Its peer may be starting, and answer the next attempt.
bool Scrubber::is_mending() const {
  const auto may_be_filled = [](const Hole& hole) {
    return hole.state == Hole::State::filling || hole.state == Hole::State::waiting;
  };
  return !context_.situation.is_catching_up &&
         std::ranges::any_of(context_.status.holes, may_be_filled);
}

// A start has read the log. A renewal writes what still counts to a new segment.
void Scrubber::renew_log_if_due() {
  const auto& interval = context_.options.scrub_interval;
  if (!interval || context_.situation.is_catching_up || context_.situation.is_disk_full) return;
  const Instant now = context_.host.now();
  if (now - log_renewed_ < std::max(*interval, 60 * context_.options.tick)) return;
  if (!log_mark_) log_mark_ = context_.blocks.height();
  if (!context_.host.renew_log(*log_mark_)) return;
  log_mark_.reset();
  log_renewed_ = now;
}

// A scrub reads 0.5 MB/s, or as fast as it takes to finish in half of its interval.
void Scrubber::set_pace() {
  constexpr double kBytesPerSecondMin = 0.5e6;
  const auto bytes = static_cast<double>(context_.blocks.extent().bytes + context_.history.bytes());
  const double seconds = seconds_of(*context_.options.scrub_interval) / 2;
  bytes_per_second_ = std::max(kBytesPerSecondMin, bytes / seconds);
}

// Runs in jobs. The scrub has a schedule of its own, which is far slower than that of a Pacer.
Result<void> Scrubber::pause_for(std::uint64_t bytes) {
  constexpr Duration kLagMax = std::chrono::seconds(1);
  bytes_read_ += bytes;
  const std::chrono::duration<double> time(static_cast<double>(bytes) / bytes_per_second_);
  const auto rest = std::chrono::duration_cast<Duration>(time);
  const Duration made_up = std::min(rest, lag_);
  lag_ -= made_up;
  context_.pace.note_step(context_.host.now(), Duration(0), bytes);
  RETURN_IF_ERROR(sleep(rest - made_up));
  if (hurries_ || lag_ >= kLagMax) return {};
  const Duration wait = context_.pace.time_to_turn(context_.host.now());
  lag_ += wait;
  return sleep(wait);
}

// Sleeps in slices, so that a request to verify does not wait for a scrub.
Result<void> Scrubber::sleep(Duration time) {
  constexpr Duration kSlice = std::chrono::milliseconds(100);
  for (Duration left = time; left > Duration(0) && !hurries_; left -= kSlice) {
    RETURN_IF_ERROR(context_.host.pause(Lane::scrub, std::min(left, kSlice)));
  }
  return context_.host.pause(Lane::scrub, Duration(0));
}

// Returns false if a scrub has made way for a request. A stamp that cannot be stored only costs
// work after a restart, so those errors are ignored.
Task<bool> Scrubber::check_all(FileChecks& checks, bool is_scrub) {
  CO_RETURN_IF_ERROR(co_await checks.begin_message_audit());
  Height next = context_.blocks.height();
  if (is_scrub && position_.value()) next = std::min(next, Height(*position_.value()));
  for (;;) {
    if (is_scrub) (void)position_.set(next.value());
    if (is_scrub && !requests_.empty()) co_return false;
    if (next == Height(0)) break;
    CO_ASSIGN_OR_RETURN(first, co_await checks.check_block_file(next));
    const HeightRange heights{std::max(first, Height(1)), next};
    CO_RETURN_IF_ERROR(co_await checks.check_index(heights));
    next = height_below(heights.first);
  }
  CO_RETURN_IF_ERROR(co_await checks.check_base());
  CO_RETURN_IF_ERROR(co_await checks.check_snapshots());
  CO_RETURN_IF_ERROR(checks.check_identity());
  (void)completed_.set(context_.situation.wall.microseconds());
  (void)position_.clear();
  co_return true;
}

// The checks read the files that exist. The holes tell of those that do not.
void Scrubber::add_holes(storage::VerifyReport& report) const {
  const bool has_problems = !report.intact();
  for (const Hole& hole : context_.status.holes) {
    const std::string name = name_of(hole.part, {hole.first, hole.last});
    const bool is_blocks = hole.part == Hole::Part::blocks;
    if (hole.state == Hole::State::unconfirmed) {
      report.notes.push_back("no majority has confirmed " + name);
    } else if (hole.state == Hole::State::filling) {
      report.notes.push_back("the node is still fetching " + name);
    } else if (!has_problems || !is_blocks || hole.last < report.first) {
      report.problems.push_back({is_blocks ? context_.paths.blocks() : context_.paths.history(), 0,
                                 is_blocks ? hole.first : Height(0), "the node lacks " + name});
    }
  }
  for (const KeptMessages::Loss& loss : context_.status.messages.losses) {
    report.problems.push_back({context_.paths.blocks(), 0, Height(0),
                               "no node has " + std::to_string(loss.count) +
                                   " kept messages of the topic \"" + printable(loss.topic) +
                                   "\""});
  }
}

Task<> Scrubber::run() {
  constexpr int kTicksAfterFailure = 60;
  for (;;) {
    while (requests_.empty() && !is_due()) co_await context_.next_event();
    // Most repairs take a moment, and a verdict on their result is more useful than "repairing".
    const Instant deadline = context_.after_ticks(3);
    while (!requests_.empty() && is_mending() && context_.host.now() < deadline) {
      co_await context_.next_event();
    }
    const std::vector<Upkeep::Verified> requests = std::exchange(requests_, {});
    const bool is_scrub = requests.empty();
    hurries_ = !is_scrub;
    if (is_scrub) set_pace();

    const auto pace = [this](std::uint64_t bytes) { return pause_for(bytes); };
    FileChecks checks(context_, pace, /*is_thorough=*/!is_scrub);
    const auto is_complete = co_await check_all(checks, is_scrub);
    not_before_ = context_.after_ticks(is_complete ? 1 : kTicksAfterFailure);
    if (!is_complete) {
      context_.report(context_.status.scrub_error, "cannot verify: " + is_complete.error().message);
      for (const Upkeep::Verified& verified : requests) verified(is_complete.error());
    } else if (*is_complete) {
      context_.status.scrub_error.clear();
      storage::VerifyReport& report = checks.report();
      add_holes(report);
      if (is_scrub) {
        context_.info("has scrubbed its files, and found " +
                      std::to_string(report.problems.size()) + " problem(s)");
      }
      for (const Upkeep::Verified& verified : requests) verified(report);
    }
  }
}

}  // namespace paxledger::upkeep
