// Lists the named subscribers, with what an operator needs to know of each.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/bus/history_start.hpp"
#include "client/bus/subscribers.hpp"
#include "core/recipes/lock.hpp"

namespace paxledger::client {
namespace {

// The next message of a subscriber.
struct NextMessage {
  Revision number;
  Revision revision;  // of its command
};

// What a subscriber still has to get.
struct Unread {
  Revision after;
  Revision history_from;  // It needs the state at this revision, and all later changes.
  Revision added_at;      // as in StoredPlace
};

// The survey's coroutines run under the lock of the Background.
class SubscriberSurvey {
 public:
  SubscriberSurvey(std::shared_ptr<Background> background, SubscriberQuery query,
                   const CallOptions& call)
      : background_(std::move(background)), query_(std::move(query)), call_(call.tied()) {}

  Async<Result<std::vector<SubscriberStatus>>> list();

 private:
  Async<Result<void>> add_topic(const std::string& topic);
  Async<Result<void>> add(const SubscriberKeys& keys, const StoredPlace& place);
  Async<Result<void>> read_holder(const SubscriberKeys& keys, SubscriberStatus& status);
  Async<Result<void>> judge(SubscriberStatus& status, const Unread& unread,
                            std::optional<NextMessage> first_kept);
  Async<Result<void>> judge_pruned_place(SubscriberStatus& status, const Unread& unread);
  Async<Result<void>> judge_without_history(SubscriberStatus& status, const Unread& unread);
  Async<Result<std::optional<NextMessage>>> search_history(const std::string& topic,
                                                           const Unread& unread);
  Async<Result<std::optional<double>>> read_age(const std::string& topic, const NextMessage& next);

  const std::shared_ptr<Background> background_;
  const AsyncCalls calls_{*background_};
  const SubscriberQuery query_;
  CallOptions call_;
  std::optional<HistoryStart> history_;
  bool is_history_unreadable_ = false;  // Each further try would wait for its deadline.
  std::vector<SubscriberStatus> found_;
};

Async<Result<std::vector<SubscriberStatus>>> SubscriberSurvey::list() {
  constexpr std::size_t kTopicsAtOnce = 512;
  StateReader state(*background_, call_);
  CO_ASSIGN_OR_RETURN(page, co_await state.topics(query_.prefix));
  for (std::size_t next = 0; next < page.topics.size();) {
    std::vector<std::string> markers;
    for (std::size_t i = next; i < std::min(page.topics.size(), next + kTopicsAtOnce); ++i) {
      markers.push_back(SubscriberKeys::marker_of(page.topics[i].name));
    }
    StateReader present(*background_, call_);
    CO_ASSIGN_OR_RETURN(items, co_await present.page_of(markers));
    for (const std::optional<kv::ScanItem>& marker : items) {
      if (marker) CO_RETURN_IF_ERROR(co_await add_topic(page.topics[next].name));
      ++next;
    }
  }
  co_return std::move(found_);
}

Async<Result<void>> SubscriberSurvey::add_topic(const std::string& topic) {
  const std::string prefix = SubscriberKeys::prefix_of(topic);
  StateReader::Wanted wanted{kv::KeyRange::of_prefix(prefix), 256, false};
  for (;;) {
    StateReader state(*background_, call_);
    CO_ASSIGN_OR_RETURN(found, co_await state.first(wanted));
    for (const kv::ScanItem& item : found.items) {
      const SubscriberKeys keys(topic, item.key.view().substr(prefix.size()));
      const auto place = StoredPlace::parse(item.value.view(), item.revision);
      if (place && kv::is_name(keys.name)) CO_RETURN_IF_ERROR(co_await add(keys, *place));
    }
    if (!found.more || found.items.empty()) co_return Result<void>();
    wanted.range.from = std::string(found.items.back().key.view()) + '\0';
  }
}

Async<Result<void>> SubscriberSurvey::add(const SubscriberKeys& keys, const StoredPlace& place) {
  SubscriberStatus status{keys.topic, keys.name, place.after};
  CO_RETURN_IF_ERROR(co_await read_holder(keys, status));
  StateReader state(*background_, call_);
  const Revision had = std::max(place.after, place.received);
  const StateReader::Wanted later{.range = kv::TopicKeys(keys.topic).messages_after(had),
                                  .count = true};
  CO_ASSIGN_OR_RETURN(kept, co_await state.first(later));
  status.lag = kept.count;
  std::optional<NextMessage> first;
  for (const kv::ScanItem& item : kept.items)
    first = {kv::number_in(item.key.view()), item.revision};
  const Unread unread{had, std::max(had, place.kept_through), place.added_at};
  if (!is_history_unreadable_) {
    const Result<void> judged = co_await judge(status, unread, first);
    if (!judged && judged.error().code != ErrorCode::repairing) co_return judged.error();
    is_history_unreadable_ = !judged;
  }
  if (is_history_unreadable_) CO_RETURN_IF_ERROR(co_await judge_without_history(status, unread));
  found_.push_back(std::move(status));
  co_return Result<void>();
}

Async<Result<void>> SubscriberSurvey::read_holder(const SubscriberKeys& keys,
                                                  SubscriberStatus& status) {
  StateReader state(*background_, call_);
  const StateReader::Wanted wanted{recipes::lock_queue(keys.lock), 1, false, true};
  CO_ASSIGN_OR_RETURN(queue, co_await state.first(wanted));
  for (const kv::ScanItem& holder : queue.items) {
    const std::string_view value = holder.value.view();
    const auto name = value.starts_with('"') ? json::parse<nlohmann::json>(value) : nullptr;
    status.holder = name.is_string() ? name.get<std::string>() : printable(value);
    status.waiting = queue.count - 1;
  }
  co_return Result<void>();
}

// Fills in the age, whether the lag is exact, and the state of the pruning.
Async<Result<void>> SubscriberSurvey::judge(SubscriberStatus& status, const Unread& unread,
                                            std::optional<NextMessage> first_kept) {
  using enum SubscriberStatus::Pruning;
  if (!history_) {
    const Revision beginning(0);
    CO_ASSIGN_OR_RETURN(history, co_await find_history_start(*background_, beginning, call_));
    history_ = history;
    const Revision planned = std::min(query_.planned_prune.value_or(beginning), history.present);
    history_->revision = std::max(history.revision, planned);
  }
  const Revision start = history_->revision;
  if (unread.history_from < start) CO_RETURN_IF_ERROR(co_await judge_pruned_place(status, unread));
  if (status.pruning != safe || query_.planned_prune) co_return Result<void>();

  const Revision after = std::max(unread.history_from, start);
  const Unread rest{unread.after, after, unread.added_at};
  CO_ASSIGN_OR_RETURN(replayed, co_await search_history(status.topic, rest));
  // Only a message that the topic no longer keeps depends on the history.
  const bool is_only_in_history =
      replayed && (!first_kept || replayed->number < first_kept->number);
  status.is_lag_exact = !is_only_in_history;
  const std::optional<NextMessage> next = is_only_in_history ? replayed : first_kept;
  if (!next) co_return Result<void>();
  if (next->revision > start) {
    CO_ASSIGN_OR_RETURN(age_s, co_await read_age(status.topic, *next));
    status.age_s = age_s;
  }
  if (!is_only_in_history) co_return Result<void>();

  // A duration says when the pruning comes. Otherwise, only the message's position can tell.
  const bool has_pruned = start > history_->origin;
  const std::uint64_t span = std::max(history_->present, start).value() - start.value();
  const Revision oldest_needed = std::max(next->revision, after);
  bool is_near = has_pruned && oldest_needed.value() - start.value() <= span / 4;
  if (query_.history && status.age_s) {
    is_near = *status.age_s >= 0.75 * std::chrono::duration<double>(*query_.history).count();
  }
  if (is_near) status.pruning = near;
  co_return Result<void>();
}

// Judges a place before the start of the history, in the way in which its feed would.
Async<Result<void>> SubscriberSurvey::judge_pruned_place(SubscriberStatus& status,
                                                         const Unread& unread) {
  using enum SubscriberStatus::Pruning;
  status.is_before_restore = history_->is_restore && unread.history_from < history_->origin;
  StateReader state(*background_, call_,
                    status.is_before_restore ? history_->present : history_->revision);
  const Result<bool> keeps_all =
      co_await keeps_all_after(state, status.topic, unread.after, unread.history_from);
  if (!keeps_all && keeps_all.error().code != ErrorCode::pruned) co_return keeps_all.error();
  status.is_lag_exact = keeps_all && *keeps_all;
  if (status.is_lag_exact && !status.is_before_restore) co_return Result<void>();
  status.pruning = overtaken;
  if (status.is_before_restore || query_.planned_prune) co_return Result<void>();

  // A node serves a watch from the recent changes in its memory, even if they are pruned.
  const kv::ChangeQuery query{kv::TopicKeys(status.topic).messages(),
                              kv::PastPlace{unread.history_from.next(), {}}};
  const Duration no_wait = Duration::zero();
  const Result<wire::ChangesReply> reply = co_await calls_.changes(query, no_wait, call_);
  if (!reply && reply.error().code != ErrorCode::pruned) co_return reply.error();
  status.is_only_in_memory = static_cast<bool>(reply);
  if (reply) status.pruning = near;
  co_return Result<void>();
}

Async<Result<void>> SubscriberSurvey::judge_without_history(SubscriberStatus& status,
                                                            const Unread& unread) {
  StateReader state(*background_, call_);
  CO_ASSIGN_OR_RETURN(
      keeps_all, co_await keeps_all_after(state, status.topic, unread.after, unread.history_from));
  status.is_lag_exact = keeps_all;
  status.pruning = SubscriberStatus::Pruning::unknown;
  co_return Result<void>();
}

// Returns the first unread message that the history has.
Async<Result<std::optional<NextMessage>>> SubscriberSurvey::search_history(const std::string& topic,
                                                                           const Unread& unread) {
  const Revision after = unread.history_from;
  if (unread.after < after) {
    StateReader then(*background_, call_, std::max(after, unread.added_at));
    const kv::TopicKeys keys(topic);
    const StateReader::Wanted wanted{
        {keys.messages_after(unread.after).from, keys.messages_after(after).from}};
    CO_ASSIGN_OR_RETURN(kept, co_await then.first(wanted));
    if (!kept.items.empty()) {
      const kv::ScanItem& first = kept.items.front();
      co_return std::optional(NextMessage{kv::number_in(first.key.view()), first.revision});
    }
  }
  const Duration no_wait = Duration::zero();
  kv::ChangeQuery query{kv::TopicKeys(topic).messages_after(after),
                        kv::PastPlace{after.next(), {}}};
  while (query.from->revision <= history_->present) {
    CO_ASSIGN_OR_RETURN(reply, co_await calls_.changes(query, no_wait, call_));
    CO_ASSIGN_OR_RETURN(changes, kv::decode_changes(reply.page.changes.view()));
    const auto put = std::ranges::find(changes, false, &kv::WatchedChange::deleted);
    if (put != changes.end()) {
      co_return std::optional(NextMessage{kv::number_in(put->entry.key), put->entry.revision});
    }
    query.from = reply.page.next;
  }
  co_return std::optional<NextMessage>();
}

Async<Result<std::optional<double>>> SubscriberSurvey::read_age(const std::string& topic,
                                                                const NextMessage& next) {
  const std::string key = kv::with_number(kv::TopicKeys(topic).message_prefix(), next.number);
  const kv::PastQuery query{.range = kv::KeyRange::of_key(key),
                            .from = kv::PastPlace{next.revision, {}},
                            .after = Revision(next.revision.value() - 1),
                            .count_max = 1};
  CO_ASSIGN_OR_RETURN(reply, co_await calls_.history(query, call_));
  std::optional<double> age_s;
  for (const kv::PastChange& put : reply.page.changes) {
    if (put.time == Timestamp(0)) continue;
    const auto age = os::to_time_point(os::wall_now()) - os::to_time_point(put.time);
    age_s = std::max(0.0, std::chrono::duration<double>(age).count());
  }
  co_return age_s;
}

Async<Result<std::vector<SubscriberStatus>>> survey_subscribers(
    std::shared_ptr<Background> background, SubscriberQuery query, CallOptions call) {
  // A prune between two requests makes the later one fail. The next try finds the new start.
  constexpr int kTriesMax = 3;
  for (int tries = 1;; ++tries) {
    SubscriberSurvey survey(background, query, call);
    Result<std::vector<SubscriberStatus>> all = co_await survey.list();
    if (all || all.error().code != ErrorCode::pruned || tries == kTriesMax) co_return all;
  }
}

}  // namespace

std::string_view to_string(SubscriberStatus::Pruning pruning) {
  using enum SubscriberStatus::Pruning;
  if (pruning == unknown) return "unknown";
  return pruning == safe ? "safe" : pruning == near ? "near" : "overtaken";
}

void list_subscribers(Client& client, const SubscriberQuery& query, const CallOptions& call,
                      const Done<std::vector<SubscriberStatus>>& done) {
  const auto held = client.background()->lock();
  spawn(survey_subscribers(client.background(), query, call), done);
}

}  // namespace paxledger::client
