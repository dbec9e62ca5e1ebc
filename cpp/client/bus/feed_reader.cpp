#include "client/bus/feed_reader.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/bus/all_messages.hpp"
#include "client/coordination/lost_history.hpp"
#include "client/coordination/watch.hpp"
#include "network/wire/unpack.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kFeedRetryPause = std::chrono::milliseconds(200);
constexpr Duration kNodeAnswerTimeMax = std::chrono::seconds(1);

}  // namespace

FeedReader::FeedReader(std::shared_ptr<Background> background, FeedQuery query,
                       const CallOptions& call)
    : background_(std::move(background)), query_(std::move(query)), call_(call.tied()) {}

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
    const kv::ChangeQuery query{kv::KeyRange::of_prefix(next_query().key_prefix())};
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
  place_ = place;
  if (query_.since == kSinceAll) {
    CO_ASSIGN_OR_RETURN(history, co_await find_history_start(*background_, place, call_));
    kept_through_ = excused_ = history.revision;
    began_at_ = history.present;
  } else if (query_.kept_through == kAllKept) {
    CO_RETURN_IF_ERROR(co_await begin_with_kept());
  } else {
    kept_through_ = excused_ = query_.kept_through;
  }
  call_.deadline.reset();
  co_return place;
}

// One topic continues as a replay from its first kept message on. So the history still gives the
// reader what the retention drops in the meantime.
Async<Result<void>> FeedReader::begin_with_kept() {
  kept_through_ = kv::kNumberMax;
  const kv::MessageQuery query = next_query();
  CO_ASSIGN_OR_RETURN(kept, co_await look_ahead(calls_, query, call_));
  place_ = kept.first == Revision(0) ? kept.through : kv::number_before(kept.first);
  kept_through_ = query_.is_prefix ? kept.present : kept.gone_through;
  excused_ = kept.present;
  co_return Result<void>();
}

// --- batches ------------------------------------------------------------------------------------

Async<Result<FeedBatch>> FeedReader::next() {
  if (first_gap_) co_return FeedBatch{.gap = std::exchange(first_gap_, {}), .through = place_};
  Result<FeedBatch> batch = co_await read();
  if (background_->client() == nullptr) co_return client_was_closed();
  if (batch || batch.error().code == ErrorCode::repairing) missing_since_.reset();
  if (batch) co_return batch;

  Error cause = batch.error();
  if (cause.code == ErrorCode::pruned) {
    batch = co_await handle_pruned(cause);
    if (batch) co_return batch;
    cause = with_way_to_the_rest(batch.error());
  }
  // The sockets of a ZeroMQ front cannot be told of an error, so their feeds wait for the operator.
  if (!query_.skips_gaps) {
    const PastRead again = [this](CallOptions call) { return probe(std::move(call)); };
    cause = co_await explain_failed_poll(*background_, again, call_, cause);
  }
  if (!is_retryable(cause.code)) co_return cause;
  co_await calls_.sleep(kFeedRetryPause);
  co_return FeedBatch{.through = place_};
}

kv::MessageQuery FeedReader::next_query() const {
  return {.topic = query_.topic,
          .is_prefix = query_.is_prefix,
          .after = place_,
          .kept_through = kept_through_};
}

Async<Result<FeedBatch>> FeedReader::read() {
  const kv::MessageQuery query = next_query();
  const Duration wait = query.reads_kept() ? Duration::zero() : poll_wait(background_->host());
  CO_ASSIGN_OR_RETURN(loaded, co_await read_messages(calls_, query, wait, call_));
  const kv::MessagePage& page = loaded.page;
  if (query.reads_kept() && kept_through_ > needed() && page.dropped_through > needed()) {
    kept_through_ = excused_;
    co_return Error{ErrorCode::pruned, "the topic has dropped messages after revision " +
                                           std::to_string(place_.value()) +
                                           " that the history no longer has"};
  }
  // A node does not wait for kept messages, not even for those of the future.
  if (query.reads_kept() && page.through <= place_) co_await calls_.sleep(kFeedRetryPause);

  place_ = std::max(place_, page.through);
  if (!page.messages.empty()) has_read_any_ = true;
  FeedBatch batch{.through = place_, .pages = std::move(loaded.owners)};
  batch.messages.reserve(page.messages.size());
  for (const kv::PagedMessage& each : page.messages)
    batch.messages.push_back({each.number, each.topic, each.value, each.time_ms});
  co_return std::move(batch);
}

Async<ErrorCode> FeedReader::probe(CallOptions call) {
  kv::MessageQuery query = next_query();
  query.count_max = 1;
  const Duration no_wait = Duration::zero();
  const Result<LoadedMessages> first = co_await read_messages(calls_, query, no_wait, call);
  co_return first ? ErrorCode::ok : first.error().code;
}

// --- gaps ---------------------------------------------------------------------------------------

Async<Result<FeedBatch>> FeedReader::handle_pruned(const Error& cause) {
  using Cause = FeedGap::Cause;
  CO_ASSIGN_OR_RETURN(bridge, co_await find_bridge(cause));
  std::optional<FeedGap> gap = bridge ? bridge->gap : std::nullopt;
  const bool may_be_on_a_node =
      !bridge || (gap && (gap->cause == Cause::prune || gap->cause == Cause::lost_repeats));
  if (may_be_on_a_node) {
    const bool waits = co_await is_worth_waiting();
    if (waits) co_await calls_.sleep(kFeedRetryPause);
    if (waits) co_return FeedBatch{.through = place_};
  }
  if (!bridge) co_return cause;
  if (gap && !query_.skips_gaps) {
    const bool has_all = gap->cause == Cause::restore_with_all_of_backup && query_.is_place_stored;
    if (!has_all && gap->cause != Cause::lost_repeats) co_return cause;
    gap.reset();
  }
  kept_through_ = bridge->end;
  if (!bridge->needs_all_kept) excused_ = std::max(excused_, bridge->end);
  co_return FeedBatch{.gap = gap, .through = place_};
}

Async<Result<std::optional<FeedReader::Bridge>>> FeedReader::find_bridge(const Error& cause) {
  using Cause = FeedGap::Cause;
  const std::shared_ptr<ClusterTie> tie = call_.tie;
  CO_ASSIGN_OR_RETURN(history, co_await find_history_start(*background_, place_, call_));
  // The parts of a large message may be pruned although the message is not.
  const Revision lost_message(call_.tie == tie ? cause.history_start : 0);
  Bridge bridge{std::max(history.revision, lost_message)};
  if (bridge.end <= place_) co_return std::optional<Bridge>();
  if (lost_message > history.revision && lost_message <= began_at_) co_return std::optional(bridge);

  Revision dropped_through = kv::kNumberMax;  // Nodes cannot tell that of a prefix.
  if (!query_.is_prefix) {
    CO_ASSIGN_OR_RETURN(kept, co_await look_at_kept(calls_, query_.topic, place_, call_));
    dropped_through = kept.dropped_through;
  }
  const Revision from = needed();
  bridge.needs_all_kept = from < bridge.end && dropped_through <= from;
  if (history.is_restore && from < history.origin) {
    bridge.gap = {from, bridge.end,
                  bridge.needs_all_kept ? Cause::restore_with_all_of_backup : Cause::restore};
    co_return std::optional(bridge);
  }
  // A reader of all that is left may still begin later among the old messages.
  const bool may_begin_later = !has_read_any_ && bridge.end <= began_at_;
  bool misses_nothing = from >= bridge.end || bridge.needs_all_kept || may_begin_later;
  if (!misses_nothing && !query_.is_prefix) {
    CO_ASSIGN_OR_RETURN(
        was_quiet, co_await was_quiet_until(*background_, query_.topic, from, bridge.end, call_));
    misses_nothing = was_quiet;
  }
  if (!misses_nothing) {
    bridge.gap = {from, bridge.end, Cause::prune};
  } else if (std::min(query_.received, dropped_through) > std::max(place_, excused_)) {
    bridge.gap = {place_, bridge.end, Cause::lost_repeats};
  }
  co_return std::optional(bridge);
}

// A node that is restarting may have what the others lack, so keep asking for one deadline.
Async<bool> FeedReader::is_worth_waiting() {
  if (background_->client() == nullptr) co_return false;
  const Duration patience = background_->client()->options().deadline;
  const std::size_t count = background_->client()->options().endpoints.size();
  if (!missing_since_) missing_since_ = background_->now();
  if (background_->now() - *missing_since_ > patience) co_return false;
  for (std::size_t endpoint = 0; endpoint < count; ++endpoint) {
    const CallOptions call{kNodeAnswerTimeMax, endpoint, call_.tie};
    const ErrorCode code = co_await probe(call);
    if (code != ErrorCode::pruned) co_return true;
  }
  co_return false;
}

}  // namespace paxledger::client
