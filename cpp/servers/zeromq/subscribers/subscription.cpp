#include "servers/zeromq/subscribers/subscription.hpp"

#include "base/invariant.hpp"
#include "network/config/zeromq_since.hpp"

namespace paxledger::zeromq {
namespace {

// A subscription to this is none. It says that the program has finished a message.
constexpr std::string_view kAcknowledgement =
    "\xFF"
    "done";

constexpr Duration kWaitForNextPrefix = std::chrono::seconds(1);
constexpr Duration kWaitForPrefixesMax = std::chrono::seconds(3);
// A subscriber that has waited for a page for this time has all messages.
constexpr Duration kCaughtUpAfter = std::chrono::milliseconds(200);
// When memory is short, a reader gives up its page after these times.
constexpr Duration kStalledPageTimeMax = std::chrono::milliseconds(50);
constexpr Duration kSlowPageTimeMax = std::chrono::seconds(1);
constexpr std::size_t kSlicePingBytes = 4096;  // room for the PINGs between its messages

const PrefixSet& empty_prefix_only() {
  static const PrefixSet set = [] {
    PrefixSet made;
    invariant(made.add(""), "one prefix is within the limits");
    return made;
  }();
  return set;
}

}  // namespace

Subscription::~Subscription() {
  parts_.feed.forget(this);
  for (const std::string& prefix : prefixes_) parts_.feed.prefixes().remove(prefix);
}

// --- prefixes -----------------------------------------------------------------------------------

void Subscription::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  const std::string_view prefix = decoder.data();
  if (event == zmtp::Event::subscribe) {
    return prefix == kAcknowledgement ? on_acknowledgement() : add_prefix(prefix);
  }
  if (event == zmtp::Event::cancel && prefixes_.contains(prefix)) {
    prefixes_.remove(prefix);
    parts_.feed.prefixes().remove(prefix);
  }
}

void Subscription::add_prefix(std::string_view prefix) {
  if (prefixes_.contains(prefix)) return;
  last_prefix_at_ = parts_.services.loop.now();
  if (prefixes_.empty()) first_prefix_at_ = last_prefix_at_;
  parts_.feed.prefixes().add(prefix);
  if (!prefixes_.add(prefix)) {
    return parts_.connection.refuse(PeerRefusal::too_many_prefixes,
                                    "a socket may have 10000 prefixes, of 4 MiB together");
  }
  on_subscribe();
  parts_.connection.wake();
}

bool Subscription::has_all_prefixes() const {
  if (prefixes_.empty()) return false;
  const Instant now = parts_.services.loop.now();
  return prefixes_.matches_all() || now - last_prefix_at_ >= kWaitForNextPrefix ||
         now - first_prefix_at_ >= kWaitForPrefixesMax;
}

// --- pages --------------------------------------------------------------------------------------

void Subscription::move_to(Revision place) {
  invariant(!is_inside_message(), "the place does not jump inside a message");
  place_ = place;
  gap_through_ = {};
  hold(nullptr);
  parts_.feed.forget(this);
}

void Subscription::hold(std::shared_ptr<const Page> page) {
  page_held_at_ = parts_.services.loop.now();
  memory_.hold(std::move(page));
}

std::shared_ptr<const Page> Subscription::next_page() {
  if (memory_.page()) return memory_.page();
  const auto page = source_.feed->page_after(*place_, this, [this](const auto& arrived) {
    if (arrived && arrived->covers(*place_)) hold(arrived);
    parts_.connection.wake();
  });
  if (!page) {
    fail(page.error());
    return nullptr;
  }
  hold(*page);
  return *page;
}

void Subscription::tick(Instant now) {
  const ReaderMemory& memory = parts_.services.reader_memory;
  if (!memory_.page() || !memory.is_tight()) return;
  const bool is_stalled = now - std::max(sent_at_, page_held_at_) >= kStalledPageTimeMax;
  if (is_stalled || (memory.is_full() && now - page_held_at_ >= kSlowPageTimeMax)) hold(nullptr);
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

// --- output -------------------------------------------------------------------------------------

void Subscription::on_output_empty() {
  if (!is_inside_message()) source_ = source();
  const std::shared_ptr<const Page> page = source_.feed != nullptr ? next_page() : nullptr;
  if (!page) {
    if (!is_inside_message()) on_nothing_to_send();
    return;
  }
  parts_.connection.wake();
  if (page->last_number() != Revision()) sent_at_ = parts_.services.loop.now();
  if (is_inside_message()) {
    send_part(*page);
  } else if (page->gap && looks_closer_at_gap()) {
    return move_to(*place_);
  } else {
    if (page->gap) report_gap(*page->gap);
    send_slice(*page);
  }
  if (!page->covers(*place_)) hold(nullptr);
  // The end of a gap is stored as soon as a message is, so that `status` sees it passed.
  const Revision last_message = std::max(std::min(page->last_number(), *place_), gap_through_);
  if (!is_inside_message()) on_slice_done(last_message);
}

void Subscription::send_slice(const Page& page) {
  const PrefixSet& wanted = source_.ignores_prefixes ? empty_prefix_only() : prefixes_;
  const std::size_t slice_bytes = parts_.services.reader_memory.slice_bytes();
  Page::Messages rest = page.messages_after(*place_);
  for (std::size_t written = 0; written < slice_bytes && room() > 0;) {
    const Page::Messages run = page.first_run(rest, wanted, room(), slice_bytes - written);
    if (run.empty()) {
      place_ = page.through;
      return;
    }
    place_ = Revision(run.front().number.value() - 1);
    const std::string_view bytes = page.bytes_of(run);
    if (written + bytes.size() > slice_bytes) {
      // A message that needs parts begins a slice of its own.
      if (written == 0) send_part(page);
      return;
    }
    std::string& out = parts_.connection.out();
    if (written == 0 && run.size() < rest.size()) {
      out.reserve(std::min(slice_bytes, page.bytes_of(rest).size()) + kSlicePingBytes);
    }
    out += bytes;
    note_sent(run, bytes.size());
    written = std::max(written + bytes.size(), parts_.connection.output_bytes());
    rest = {run.end(), rest.end()};
  }
}

void Subscription::send_part(const Page& page) {
  const Page::Messages rest = page.messages_after(*place_);
  if (rest.empty() || rest.front().number != place_->next()) {
    return fail({ErrorCode::pruned, "a message was deleted while it was being sent"});
  }
  const std::string_view bytes = page.bytes_of(rest.first(1));
  const std::size_t count =
      std::min(bytes.size() - part_offset_, parts_.services.reader_memory.slice_bytes());
  parts_.connection.send_part(bytes, part_offset_, count);
  part_offset_ += count;
  if (part_offset_ < bytes.size()) return;
  part_offset_ = 0;
  note_sent(rest.first(1), bytes.size());
}

void Subscription::note_sent(Page::Messages run, std::size_t bytes) {
  place_ = run.back().number;
  parts_.tally.counters.delivered += run.size();
  on_sent(run, bytes);
}

void Subscription::fail(const Error& error) {
  parts_.tally.warn("subscription", "closed the connection of a subscriber: " + error.message);
  parts_.connection.close();
}

bool Subscription::is_caught_up() const {
  return parts_.connection.output_bytes() == 0 && !is_inside_message() && reached() == *place_ &&
         parts_.services.loop.now() - sent_at_ >= kCaughtUpAfter;
}

void Subscription::add_to(EntryReport& report) const {
  if (!place_ || is_caught_up()) return;
  const Duration lag = parts_.services.timeline.age_after(reached(), parts_.services.loop.now());
  report.lag_s = std::max(report.lag_s, seconds_of(lag));
}

}  // namespace paxledger::zeromq
