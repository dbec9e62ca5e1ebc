#include "client/bus/feed_reader.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/bus/all_messages.hpp"
#include "client/coordination/watch.hpp"
#include "core/kv/topics/keys.hpp"
#include "network/wire/unpack.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kFeedRetryPause = std::chrono::milliseconds(200);
constexpr Duration kNodeAnswerTimeMax = std::chrono::seconds(1);

// Returns the message that a change has published, or nothing.
std::optional<FeedMessage> message_of(const kv::WatchedChange& change) {
  constexpr std::string_view kInfix = "#topic/message/";
  if (change.deleted) return std::nullopt;
  const std::string_view key = change.entry.key;
  const std::string_view topic = kv::topic_of(key);
  if (topic.empty() || key.size() != topic.size() + kInfix.size() + kv::kNumberDigits ||
      key.substr(topic.size(), kInfix.size()) != kInfix) {
    return std::nullopt;
  }
  const Revision number = kv::number_in(key);
  // Only a plain put can name a number of the future, which would hide the messages up to it.
  if (number > change.entry.revision) return std::nullopt;
  return FeedMessage{number, topic, change.entry.value};
}

}  // namespace

FeedReader::FeedReader(std::shared_ptr<Background> background, FeedQuery query,
                       const CallOptions& call)
    : background_(std::move(background)),
      query_(std::move(query)),
      range_(query_.is_prefix ? kv::KeyRange::of_prefix(query_.topic)
                              : kv::TopicKeys(query_.topic).messages()),
      call_(call.tied()) {}

// --- the start ----------------------------------------------------------------------------------

Async<Result<Revision>> FeedReader::find_place() {
  const kv::Moment& since = query_.since;
  if (since == kSinceAll) co_return Revision(0);
  if (since.revision && !since.time) {
    if (since.revision->value() < wire::kPositionMax) co_return *since.revision;
    co_return Error{ErrorCode::bad_request,
                    "revision " + std::to_string(since.revision->value()) + " is in the future"};
  }
  if (since.is_present()) {
    const kv::ChangeQuery query{range_};
    const Duration no_wait = Duration::zero();
    CO_ASSIGN_OR_RETURN(reply, co_await calls_.changes(query, no_wait, call_));
    co_return Revision(reply.page.next.revision.value() - 1);
  }
  const kv::DiffQuery query{.since = since, .until = since, .limit = 0};
  const Result<kv::DiffPage> page = co_await calls_.diff(query, call_);
  if (page) co_return page->until;
  if (page.error().code != ErrorCode::pruned || !query_.skips_gaps)
    co_return with_way_to_the_rest(page.error());
  const Revision beginning(0);
  CO_ASSIGN_OR_RETURN(history, co_await find_history_start(*background_, beginning, call_));
  first_gap_ = {beginning, history.revision,
                history.is_restore ? FeedGap::Cause::restore : FeedGap::Cause::prune};
  co_return history.revision;
}

Async<Result<Revision>> FeedReader::start() {
  CO_ASSIGN_OR_RETURN(place, co_await find_place());
  follow_after(place);
  if (query_.since == kSinceAll) {
    CO_ASSIGN_OR_RETURN(history, co_await find_start_between_batches(place));
    read_kept(history.revision, history.present);
  } else if (query_.kept_through == kAllKept) {
    StateReader state(*background_, call_);
    const StateReader::Wanted nothing{range_, 0};
    CO_RETURN_IF_ERROR(co_await state.first(nothing));
    kept_through_ = state.revision();
    read_kept(kept_through_, kept_through_);
  } else {
    kept_through_ = query_.kept_through;
    next_ = {std::max(place, kept_through_).next(), {}};
  }
  call_.deadline.reset();
  co_return place;
}

void FeedReader::follow_after(Revision place) {
  place_ = place;
  next_ = {place.next(), {}};
  unfinished_ = {};
  kept_.reset();
}

Async<Result<void>> FeedReader::open_kept_state() {
  // This fails after a restore, which has also replaced the revision that `kept_at` names.
  StateReader then(*background_, call_, kept_through_);
  const StateReader::Wanted nothing{range_, 0};
  CO_RETURN_IF_ERROR(co_await then.first(nothing));
  StateReader present(*background_, call_);
  CO_ASSIGN_OR_RETURN(state, co_await first_whole_state(present, query_.topic, kept_through_));
  read_kept(kept_through_, std::max(state, query_.kept_at));
  co_return Result<void>();
}

void FeedReader::read_kept(Revision through, Revision state) {
  if (through <= place_) return;
  const CallOptions call{.endpoint = call_.endpoint, .tie = call_.tie};
  kept_.emplace(StateReader(*background_, call, state), query_.topic, query_.is_prefix, place_,
                through);
  next_ = {through.next(), {}};
}

// --- batches ------------------------------------------------------------------------------------

Async<Result<FeedBatch>> FeedReader::next() {
  if (first_gap_) co_return FeedBatch{.gap = std::exchange(first_gap_, {}), .through = place_};
  Result<FeedBatch> batch = co_await read();
  if (background_->client() == nullptr) co_return client_was_closed();

  // A node that is restarting may have what the others lack, so keep asking for one deadline.
  bool is_patient = false;
  if (!batch && batch.error().code == ErrorCode::pruned) {
    if (!missing_since_) missing_since_ = background_->now();
    is_patient = background_->now() - *missing_since_ <= background_->client()->options().deadline;
    if (is_patient) {
      const bool is_certain = co_await is_gone_everywhere();
      is_patient = !is_certain;
    }
    if (!is_patient) {
      const Error cause = batch.error();
      batch = co_await bridge_gap(cause);
      if (!batch) batch = with_way_to_the_rest(batch.error());
    }
  }
  if (batch || batch.error().code == ErrorCode::repairing) missing_since_.reset();
  // The sockets of a ZeroMQ front cannot be told of an error, so their feeds wait for the operator.
  if (!batch && !query_.skips_gaps) {
    const PastRead query = next_read();
    const Error cause = batch.error();
    batch = co_await explain_failed_poll(*background_, query, call_, cause);
  }
  if (batch || (!is_patient && !is_retryable(batch.error().code))) co_return batch;
  co_await calls_.sleep(kFeedRetryPause);
  co_return FeedBatch{.through = place_};
}

PastRead FeedReader::next_read() const {
  if (place_ >= kept_through_ || query_.is_prefix || bridged_from_) {
    return kv::ChangeQuery{range_, kv::PastPlace{place_.next(), {}}};
  }
  const kv::KeyRange unread = kv::TopicKeys(query_.topic).messages_after(place_);
  const kv::Step page{.keys = kv::Keys::of(unread), .limit = KeptMessages::kMessagesAtOnce};
  return wire::ViewRequest{.transaction = SharedBytes(kv::TransactionWriter().then(page).encode()),
                           .revision = std::max(kept_through_, query_.kept_at),
                           .is_page = true};
}

Async<Result<FeedBatch>> FeedReader::read() {
  if (!kept_ && place_ < kept_through_) CO_RETURN_IF_ERROR(co_await open_kept_state());
  if (kept_) {
    CO_ASSIGN_OR_RETURN(batch, co_await kept_->next());
    place_ = batch.through;
    if (place_.next() == next_.revision) kept_.reset();
    co_return std::move(batch);
  }
  // Nodes accept revision 0 in every cluster, although a restored one lacks its earlier history.
  if (place_ == Revision(0) && !has_checked_origin_) {
    CO_ASSIGN_OR_RETURN(history, co_await find_history_start(*background_, place_, call_));
    if (history.is_restore) {
      is_origin_missing_ = true;
      co_return Error{ErrorCode::pruned,
                      "the history of this restored cluster begins after revision " +
                          std::to_string(history.revision.value())};
    }
    has_checked_origin_ = true;
  }
  const kv::ChangeQuery query{range_, next_};
  const Duration wait = poll_wait(background_->host());
  CO_ASSIGN_OR_RETURN(reply, co_await calls_.changes(query, wait, call_));
  co_return accept(reply.page);
}

Result<FeedBatch> FeedReader::accept(const kv::ChangePage& page) {
  ASSIGN_OR_RETURN(changes, kv::decode_changes(page.changes.view()));
  const bool has_moved = std::exchange(next_, page.next) != page.next;
  const bool is_cut = !page.next.key.empty();

  FeedBatch batch = std::exchange(unfinished_, {});
  const std::size_t earlier = batch.messages.size();
  batch.messages.reserve(earlier + changes.size());
  for (const kv::WatchedChange& change : changes) {
    if (const auto message = message_of(change)) batch.messages.push_back(*message);
  }
  if (batch.messages.size() > earlier) batch.pages.push_back(page.changes);
  if (query_.is_prefix && is_cut) {  // Rule 3.
    unfinished_ = std::move(batch);
    return FeedBatch{.through = place_};
  }
  if (query_.is_prefix) std::ranges::sort(batch.messages, {}, &FeedMessage::number);

  std::size_t count = 0;
  for (const FeedMessage& message : batch.messages) {
    if (message.number <= place_) continue;  // Rule 1.
    place_ = message.number;
    batch.messages[count++] = message;
  }
  batch.messages.resize(count);
  if (!is_cut && has_moved) {  // Rule 2.
    const Revision whole =
        changes.empty() ? Revision(next_.revision.value() - 1) : changes.back().entry.revision;
    place_ = std::max(place_, whole);
  }
  batch.through = place_;
  return batch;
}

// --- gaps ---------------------------------------------------------------------------------------

Async<bool> FeedReader::is_gone_everywhere() {
  if (std::exchange(is_origin_missing_, false)) co_return true;
  const kv::ChangeQuery query{range_, next_};
  const Duration no_wait = Duration::zero();
  const std::size_t count = background_->client()->options().endpoints.size();
  for (std::size_t endpoint = 0; endpoint < count; ++endpoint) {
    const CallOptions call{kNodeAnswerTimeMax, endpoint, call_.tie};
    const Result<wire::ChangesReply> reply = co_await calls_.changes(query, no_wait, call);
    if (reply || reply.error().code != ErrorCode::pruned) co_return false;
  }
  co_return true;
}

// If nodes of 0.6.0 prune during the search, it can end inside a batch. The state at that revision
// lacks the batch, and the changes after it would leave out the first numbers of the batch.
Async<Result<HistoryStart>> FeedReader::find_start_between_batches(Revision place) {
  CO_ASSIGN_OR_RETURN(history, co_await find_history_start(*background_, place, call_));
  if (history.revision <= place || history.revision >= history.present) co_return history;
  const kv::ChangeQuery query{range_, kv::PastPlace{history.revision.next(), {}}};
  const Duration no_wait = Duration::zero();
  CO_ASSIGN_OR_RETURN(reply, co_await calls_.changes(query, no_wait, call_));
  CO_ASSIGN_OR_RETURN(changes, kv::decode_changes(reply.page.changes.view()));
  const auto began_earlier = std::ranges::find_if(changes, [&](const kv::WatchedChange& change) {
    const auto message = message_of(change);
    const bool comes_next = change.entry.revision == changes.front().entry.revision;
    return comes_next && message && message->number <= history.revision;
  });
  if (began_earlier != changes.end()) history.revision = began_earlier->entry.revision;
  co_return history;
}

Async<Result<FeedBatch>> FeedReader::bridge_gap(const Error& cause) {
  // What was deleted up to `kept_through_` is not missed, and the history is needed from there on.
  const Revision needed_state = std::max(place_, kept_through_);
  CO_ASSIGN_OR_RETURN(history, co_await find_start_between_batches(needed_state));
  if (history.revision <= place_) co_return cause;

  // The oldest state has the most of the missing messages. But a restore writes its keys later, and
  // that state may be the one that could not be read.
  const bool uses_present = history.is_restore || bridged_from_ == place_;
  const Revision revision = uses_present ? history.present : history.revision;
  const Revision needed = std::max(place_, query_.received);
  bool keeps_all = needed >= history.revision;
  if (!keeps_all && !query_.is_prefix) {
    StateReader state(*background_, call_, revision);
    const Result<bool> kept = co_await keeps_all_after(state, query_.topic, needed, kept_through_);
    if (!kept && kept.error().code != ErrorCode::pruned) co_return kept.error();
    keeps_all = kept && *kept;
  }
  using Cause = FeedGap::Cause;
  FeedBatch batch{.through = place_};
  if (history.is_restore && needed < history.origin) {
    batch.gap = {needed, history.revision,
                 keeps_all ? Cause::restore_with_all_of_backup : Cause::restore};
  } else if (!keeps_all) {
    batch.gap = {needed, history.revision, Cause::prune};
  } else if (needed > place_ && query_.skips_gaps) {
    batch.gap = {place_, history.revision, Cause::lost_repeats};
  }
  const bool must_fail = batch.gap && !query_.skips_gaps;
  if (must_fail && (!keeps_all || place_ >= kept_through_)) co_return cause;
  bridged_from_ = place_;
  if (must_fail) {
    // A restore has spared the kept messages. They come before the error for the later ones.
    read_kept(kept_through_, revision);
    co_return FeedBatch{.through = place_};
  }
  follow_after(place_);
  read_kept(history.revision, revision);
  co_return std::move(batch);
}

}  // namespace paxledger::client
