#include "tools/mirror/change_feed.hpp"

#include <fmt/format.h>

#include <deque>

#include "base/try.hpp"
#include "tools/mirror/source.hpp"

namespace paxledger::mirror {
namespace {

constexpr auto kProbeInterval = std::chrono::milliseconds(250);
constexpr auto kSilenceMax = std::chrono::minutes(2);
// Events that come within this time share a block, which spares the disk that etcd may use too.
constexpr auto kGatherTime = std::chrono::milliseconds(20);
// etcd gives a watch that is behind so many revisions, ten times a second.
constexpr std::uint64_t kRevisionsPerRound = 1000;
constexpr std::uint64_t kWatchesMax = 64;

Error needs_listing(const std::string& why) {
  return {ErrorCode::pruned, why, Reason::gap};
}

}  // namespace

Result<void> ChangeFeed::probe() {
  if (reporter_.is_replaced()) return Error{ErrorCode::compare_failed, "it was replaced"};
  const auto now = SteadyClock::now();
  ASSIGN_OR_RETURN(revision, etcd_.revision());
  if (revision < writer_.newest()) {
    return contradiction(fmt::format("it is back at revision {}", revision.value()));
  }
  if (awaited_ && now - std::max(heard_at_, awaited_->time) > kSilenceMax) {
    return etcd::unreachable("etcd has newer revisions, but its watch stays silent");
  }
  newest_ = {now, revision};
  if (!awaited_) awaited_ = newest_;
  reporter_.note_etcd_revision(revision);
  return confirm_probe();
}

Result<void> ChangeFeed::confirm_probe() {
  if (!awaited_ || writer_.sent() < awaited_->revision) return {};
  RETURN_IF_ERROR(writer_.flush());
  reporter_.note_current(awaited_->time);
  awaited_.reset();
  return {};
}

Result<void> ChangeFeed::write(const etcd::EventStream::Batch& batch, Revision last) {
  for (const etcd::Event& event : batch.events) {
    kv::Entry entry = etcd::as_entry(event.kv);
    if (event.type == etcd::Event::EventType::delete_) {
      entry = {.key = entry.key, .revision = entry.revision};
    }
    if (entry.revision != writer_.newest()) RETURN_IF_ERROR(writer_.complete(writer_.newest()));
    if (writer_.sent() == last) return {};
    if (entry.revision != writer_.sent().next()) {
      return needs_listing(fmt::format("etcd has sent revision {} after {}", entry.revision.value(),
                                       writer_.sent().value()));
    }
    if (const auto fits = check_fits(entry); !fits) return needs_listing(fits.error().message);
    RETURN_IF_ERROR(writer_.add(entry));
  }
  return batch.is_complete ? writer_.complete(writer_.newest()) : Result<void>();
}

Result<bool> ChangeFeed::step(etcd::EventStream& events, Revision last, etcd::Deadline deadline) {
  ASSIGN_OR_RETURN(batch, events.next(deadline));
  if (batch) {
    RETURN_IF_ERROR(write(*batch, last));
    RETURN_IF_ERROR(confirm_probe());
    heard_at_ = SteadyClock::now();
  }
  if (SteadyClock::now() >= newest_.time + kProbeInterval) RETURN_IF_ERROR(probe());
  return batch.has_value();
}

std::uint64_t ChangeFeed::backlog(Revision last) const {
  return std::clamp(newest_.revision, writer_.sent(), last).value() - writer_.sent().value();
}

// For each round, etcd reads the whole backlog. With one watch for each stretch of it, that one
// read serves many rounds. That is faster, and costs etcd less.
Result<void> ChangeFeed::read_backlog(Revision last) {
  const std::uint64_t count = std::min(backlog(last) / kRevisionsPerRound, kWatchesMax);
  std::deque<etcd::EventStream> stretches;
  for (std::uint64_t index = 0; index < count; ++index) {
    ASSIGN_OR_RETURN(events,
                     etcd_.watch(writer_.sent().plus(index * kRevisionsPerRound + 1), true));
    stretches.push_back(std::move(events));
  }
  for (; !stretches.empty(); stretches.pop_front()) {
    const Revision end = writer_.sent().plus(kRevisionsPerRound);
    while (writer_.sent() < end) {
      RETURN_IF_ERROR(step(stretches.front(), end, newest_.time + kProbeInterval));
    }
  }
  return {};
}

// Returns early if the mirror has fallen far behind, between two revisions.
Result<void> ChangeFeed::read_present(Revision last) {
  constexpr std::uint64_t kBacklogMax = 10 * kRevisionsPerRound;
  ASSIGN_OR_RETURN(events, etcd_.watch(writer_.sent().next(), false));
  while (writer_.sent() < last) {
    if (writer_.sent() == writer_.newest() && backlog(last) > kBacklogMax) break;
    ASSIGN_OR_RETURN(has_read, step(events, last, etcd::Deadline()));
    if (has_read) continue;
    if (writer_.sent() == writer_.newest()) std::this_thread::sleep_for(kGatherTime);
    RETURN_IF_ERROR(step(events, last, newest_.time + kProbeInterval));
  }
  return {};
}

Result<void> ChangeFeed::run(Revision last) {
  RETURN_IF_ERROR(probe());
  while (writer_.sent() < last) {
    const bool is_behind = backlog(last) >= 2 * kRevisionsPerRound;
    RETURN_IF_ERROR(is_behind ? read_backlog(last) : read_present(last));
  }
  return writer_.flush();
}

}  // namespace paxledger::mirror
