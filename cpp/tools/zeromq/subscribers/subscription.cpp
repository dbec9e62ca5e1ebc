#include "tools/zeromq/subscribers/subscription.hpp"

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

void Subscription::send(const Page& page) {
  if (page.gap && *place_ < page.gap->through) {
    ++parts_.tally.counters.gaps;
    parts_.tally.warn("gap", "a subscriber skips what the history no longer has, from revision " +
                                 std::to_string(std::max(*place_, page.gap->after).value() + 1) +
                                 " to " + std::to_string(page.gap->through.value()));
  }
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
