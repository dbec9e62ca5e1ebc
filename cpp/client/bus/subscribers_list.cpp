// Lists the named subscribers, with what an operator needs to know of each.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/bus/history_start.hpp"
#include "client/bus/message_reads.hpp"
#include "client/bus/subscribers.hpp"
#include "core/recipes/lock.hpp"

namespace paxledger::client {
namespace {

std::optional<double> age_of(const MessagesAhead& next) {
  if (next.time_ms == 0) return std::nullopt;
  const std::uint64_t now_ms = os::wall_now().microseconds() / 1000;
  return static_cast<double>(std::max(now_ms, next.time_ms) - next.time_ms) / 1000;
}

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
  Async<Result<void>> judge(SubscriberStatus& status, Revision needed, Revision dropped_through);
  Async<Result<void>> judge_pruned_place(SubscriberStatus& status, Revision needed);
  Async<Result<MessagesAhead>> search_history(const std::string& topic, Revision after,
                                              Revision through);
  [[nodiscard]] bool is_near_pruning(const MessagesAhead& next) const;

  const std::shared_ptr<Background> background_;
  const AsyncCalls calls_{*background_};
  const SubscriberQuery query_;
  CallOptions call_;
  std::optional<HistoryStart> history_;
  // After either of these, each further try would wait for its deadline.
  bool is_history_unreadable_ = false;
  bool awaits_upgrade_ = false;
  std::vector<SubscriberStatus> found_;
};

Async<Result<std::vector<SubscriberStatus>>> SubscriberSurvey::list() {
  constexpr std::size_t kTopicsAtOnce = 512;
  StateReader state(*background_, call_);
  CO_ASSIGN_OR_RETURN(page, co_await state.topics(query_.prefix));
  awaits_upgrade_ = page.version < kv::kRunsVersion;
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
      const auto place = StoredPlace::parse(item.value.view());
      if (place && kv::is_name(keys.name)) CO_RETURN_IF_ERROR(co_await add(keys, *place));
    }
    if (!found.more || found.items.empty()) co_return Result<void>();
    wanted.range.from = std::string(found.items.back().key.view()) + '\0';
  }
}

Async<Result<void>> SubscriberSurvey::add(const SubscriberKeys& keys, const StoredPlace& place) {
  SubscriberStatus status{keys.topic, keys.name, place.after};
  CO_RETURN_IF_ERROR(co_await read_holder(keys, status));
  const Revision had = std::max(place.after, place.received);
  Result<MessagesAhead> kept = Error{ErrorCode::overloaded, "the upgrade is not done"};
  if (!awaits_upgrade_) kept = co_await look_at_kept(calls_, keys.topic, had, call_);
  // A place in the future, as after an import, has nothing ahead of it.
  if (!kept && kept.error().code == ErrorCode::bad_request) kept = MessagesAhead();
  if (!kept && kept.error().code != ErrorCode::overloaded) co_return kept.error();
  awaits_upgrade_ = !kept;

  // The subscriber misses every message above this number that is gone.
  const Revision needed = std::max(had, place.kept_through);
  status.is_lag_exact = kept && kept->dropped_through <= needed;
  if (kept) {
    status.lag = kept->kept;
    status.age_s = age_of(*kept);
  }
  if (kept && !status.is_lag_exact && !is_history_unreadable_) {
    const Result<void> judged = co_await judge(status, needed, kept->dropped_through);
    if (!judged && judged.error().code != ErrorCode::repairing) co_return judged.error();
    is_history_unreadable_ = !judged;
  }
  if (!status.is_lag_exact && (awaits_upgrade_ || is_history_unreadable_)) {
    status.pruning = SubscriberStatus::Pruning::unknown;
    status.age_s.reset();
  }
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

// Judges a subscriber that depends on the history, in the way in which its feed would.
Async<Result<void>> SubscriberSurvey::judge(SubscriberStatus& status, Revision needed,
                                            Revision dropped_through) {
  if (!history_) {
    const Revision beginning(0);
    CO_ASSIGN_OR_RETURN(history, co_await find_history_start(*background_, beginning, call_));
    history_ = history;
    const Revision planned = std::min(query_.planned_prune.value_or(beginning), history.present);
    history_->revision = std::max(history.revision, planned);
  }
  if (needed < history_->revision) CO_RETURN_IF_ERROR(co_await judge_pruned_place(status, needed));
  if (status.pruning != SubscriberStatus::Pruning::safe || query_.planned_prune)
    co_return Result<void>();

  const Revision after = std::max(needed, history_->revision);
  CO_ASSIGN_OR_RETURN(next, co_await search_history(status.topic, after, dropped_through));
  // After the upgrade, `dropped_through` may be a number that no message ever had.
  status.is_lag_exact = next.first == Revision(0) || next.first > dropped_through;
  if (status.is_lag_exact) co_return Result<void>();
  status.age_s = std::max(status.age_s, age_of(next));
  if (is_near_pruning(next)) status.pruning = SubscriberStatus::Pruning::near;
  co_return Result<void>();
}

Async<Result<void>> SubscriberSurvey::judge_pruned_place(SubscriberStatus& status,
                                                         Revision needed) {
  status.is_before_restore = history_->is_restore && needed < history_->origin;
  if (!status.is_before_restore) {
    const Revision start = history_->revision;
    CO_ASSIGN_OR_RETURN(was_quiet,
                        co_await was_quiet_until(*background_, status.topic, needed, start, call_));
    if (was_quiet) co_return Result<void>();
  }
  status.pruning = SubscriberStatus::Pruning::overtaken;
  status.age_s.reset();
  if (status.is_before_restore || query_.planned_prune) co_return Result<void>();

  // A node serves the recent messages in its memory, even if they are pruned.
  const kv::MessageQuery query{.topic = status.topic, .after = needed};
  const Result<MessagesAhead> next = co_await look_ahead(calls_, query, call_);
  if (!next && next.error().code != ErrorCode::pruned) co_return next.error();
  status.is_only_in_memory = next.ok();
  if (next) status.pruning = SubscriberStatus::Pruning::near;
  co_return Result<void>();
}

// Returns the first message after a place. It may give up once it has passed `through`.
Async<Result<MessagesAhead>> SubscriberSurvey::search_history(const std::string& topic,
                                                              Revision after, Revision through) {
  kv::MessageQuery query{.topic = topic, .after = after};
  while (query.after < through) {
    CO_ASSIGN_OR_RETURN(next, co_await look_ahead(calls_, query, call_));
    if (next.first != Revision(0) || next.through >= next.present) co_return next;
    query.after = next.through;
  }
  co_return MessagesAhead();
}

// A duration says when the pruning comes. Otherwise, only the message's position can tell.
bool SubscriberSurvey::is_near_pruning(const MessagesAhead& next) const {
  if (const std::optional<double> age_s = age_of(next); age_s && query_.history)
    return *age_s >= 0.75 * std::chrono::duration<double>(*query_.history).count();
  const Revision start = history_->revision;
  const std::uint64_t span = std::max(history_->present, start).value() - start.value();
  const bool has_pruned = start > history_->origin;
  return has_pruned && next.first.value() - start.value() <= span / 4;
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
