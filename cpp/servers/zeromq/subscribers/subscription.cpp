#include "servers/zeromq/subscribers/subscription.hpp"

#include "network/config/zeromq_since.hpp"

namespace paxledger::zeromq {
namespace {

constexpr Duration kWaitForPrefixes = std::chrono::seconds(1);
// A subscriber that has waited for a page for this time has all messages.
constexpr Duration kCaughtUpAfter = std::chrono::milliseconds(200);

}  // namespace

void Subscription::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  if (event == zmtp::Event::cancel) prefixes_.remove(decoder.data());
  if (event != zmtp::Event::subscribe) return;
  if (!prefixes_.add(decoder.data())) {
    return parts_.connection.refuse(PeerRefusal::too_many_prefixes,
                                    "a socket may have 10000 prefixes, of 4 MiB together");
  }
  subscribed_at_ = parts_.services.loop.now();
  on_subscribe();
  parts_.connection.wake();
}

bool Subscription::has_all_prefixes() const {
  return !prefixes_.empty() && parts_.services.loop.now() - subscribed_at_ >= kWaitForPrefixes;
}

void Subscription::on_output_empty() {
  SharedFeed* const feed = source();
  if (feed == nullptr) return;
  const auto page = feed->page_after(*place_, this, [this] { parts_.connection.wake(); });
  if (!page) return fail(page.error());
  if (*page) send(**page);
}

void Subscription::report_gap(const client::FeedGap& gap) {
  using Cause = client::FeedGap::Cause;
  // Each feed that begins before the end of a gap reports it.
  if (*place_ >= gap.through || std::exchange(gap_through_, gap.through) == gap.through) return;
  const bool is_named = !parts_.entry.subscriber.empty();
  const bool wants_the_rest =
      !is_named && parts_.entry.since == config::kZeromqSinceAll && *place_ == Revision(0);
  if (wants_the_rest) return;

  if (gap.cause == Cause::lost_repeats) {
    return parts_.tally.warn("resend",
                             "`resend` repeats only the messages that are left. The subscriber's "
                             "socket has had the others, but its program may not have read them");
  }
  // Only a stored place is from the time of the backup.
  if (gap.cause == Cause::restore_with_all_of_backup && is_named) {
    return parts_.tally.warn("restore",
                             "the cluster was restored. The subscriber misses nothing that the "
                             "backup had, but what was published after the backup is gone");
  }
  ++parts_.tally.counters.gaps;
  const std::string after = std::to_string(std::max(*place_, gap.after).value());
  const std::string cause = gap.cause != Cause::prune
                                ? ": the cluster was restored, and the history no longer has them"
                                : " and up to " + std::to_string(gap.through.value()) +
                                      ": after a prune, the history no longer has them";
  parts_.tally.warn("gap", "a subscriber may have missed messages after revision " + after + cause +
                               ". It continues with those that are left");
}

void Subscription::send(const Page& page) {
  if (page.gap) report_gap(*page.gap);
  Page::Selection selection = page.select(*place_, prefixes_);
  place_ = page.through;
  if (page.last_number() != Revision()) sent_at_ = parts_.services.loop.now();
  parts_.tally.counters.delivered += selection.numbers.size();
  parts_.connection.send(std::move(selection.bytes));
  on_sent(page, selection.numbers);
}

void Subscription::fail(const Error& error) {
  parts_.tally.warn("subscription", "closed the connection of a subscriber: " + error.message);
  parts_.connection.close();
}

void Subscription::add_to(EntryReport& report) const {
  const Instant now = parts_.services.loop.now();
  const bool is_behind = parts_.connection.output_bytes() > 0 || now - sent_at_ < kCaughtUpAfter;
  if (!place_ || !is_behind) return;
  const Duration lag = parts_.services.timeline.age_after(*place_, now);
  report.lag_s = std::max(report.lag_s, seconds_of(lag));
}

}  // namespace paxledger::zeromq
