#include "client/bus/member.hpp"

#include <algorithm>

#include "client/bus/inbox.hpp"
#include "client/coordination/overview.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kMemberPause = std::chrono::milliseconds(100);
constexpr unsigned kPauseDoublingsMax = 5;
// After the `max_wait` of a fetch, the cluster still has this long for each answer.
constexpr Duration kFetchGrace = std::chrono::seconds(1);
// While a member counts its idle time, its polls have these bounds. An outage that does not make a
// poll fail adds at most the longer one.
constexpr Duration kIdlePollMin = std::chrono::milliseconds(50);
constexpr Duration kIdlePollMax = std::chrono::seconds(1);

bool has_unfinished_messages(const kv::TopicPage& page, std::string_view group) {
  if (page.topics.empty()) return false;
  const kv::TopicStatus& topic = page.topics.front();
  const auto found = std::ranges::find(topic.groups, group, &kv::GroupStatus::name);
  return found != topic.groups.end() && found->backlog + found->open() > 0;
}

}  // namespace

Member::Member(Client& client, kv::GroupKeys group, const MemberSettings& settings)
    : background_(client.background()),
      holdings_(std::make_shared<Holdings>(client, std::move(group), settings)),
      name_(own_name(client.host())) {}

std::shared_ptr<Member> Member::open(Client& client, std::string_view topic, std::string_view group,
                                     const MemberSettings& settings) {
  const auto member =
      std::make_shared<Member>(client, kv::GroupKeys(kv::TopicKeys(topic), group), settings);
  member->holdings_->on_change = [weak = std::weak_ptr(member)] {
    const auto self = weak.lock();
    if (!self) return;
    self->wake();
    for (const auto& each : self->inboxes_) {
      if (const auto inbox = each.lock()) inbox->advance();
    }
  };
  // The member's coroutines keep it alive, so the callers get a pointer with a count of its own.
  return {member.get(), [member](Member*) { member->close(ignore_outcome); }};
}

// --- fetches ------------------------------------------------------------------------------------

void Member::fetch(const std::shared_ptr<Fetch>& fetch, std::optional<Duration> max_wait,
                   Client::Callback done) {
  const auto held = background_->lock();
  if (fetch->count == 0 && stage_ == Stage::running) return done({});
  if (max_wait) fetch->until = background_->now() + *max_wait;
  if (fetch->goal == Fetch::Goal::one_take) fetch->until = background_->now();
  fetch->done = std::move(done);
  fetches_.push_back(fetch);
  if (max_wait && activity_ == Activity::polling) {
    // That poll may last too long, and cannot be withdrawn. So its answer will be ignored.
    ++replaced_polls_;
    activity_ = Activity::idle;
  }
  wake();
  if (max_wait && !is_timer_running_) enforce_max_wait();
}

Result<Messages> Member::fetch(std::size_t count, std::optional<Duration> max_wait) {
  const auto wanted = std::make_shared<Fetch>(Fetch{count});
  const Outcome outcome = await([&](const auto& done) { fetch(wanted, max_wait, done); });
  if (!outcome.ok()) return outcome.error();
  return std::move(wanted->messages);
}

void Member::cancel(const std::shared_ptr<Fetch>& fetch, const Client::Callback& done) {
  const auto held = background_->lock();
  const Messages messages = std::exchange(fetch->messages, {});
  end_fetch(fetch,
            Outcome::of({ErrorCode::shutting_down, "the wait was cancelled", Reason::closed}));
  holdings_->settle(messages, {Verdict::Kind::unseen}, done);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): it may be the one that is erased
void Member::end_fetch(std::shared_ptr<Fetch> fetch, const Outcome& outcome) {
  if (std::erase(fetches_, fetch) > 0) std::exchange(fetch->done, nullptr)(outcome);
}

void Member::end_fetches_if_stopped() {
  while (!fetches_.empty() && (stage_ == Stage::stopped || background_->client() == nullptr)) {
    const Error closed{ErrorCode::shutting_down, "the subscription is closed", Reason::closed};
    end_fetch(fetches_.front(),
              Outcome::of(stage_ == Stage::stopped ? closed : client_was_closed()));
  }
}

// Ends the fetches whose `max_wait` has passed, with no message and no error.
void Member::end_late_fetches(Duration grace) {
  const Clock::time_point now = background_->now();
  for (const auto& fetch : std::deque(fetches_)) {
    if (!fetch->until) continue;
    if (std::max(*fetch->until, answered_at_) + grace <= now) end_fetch(fetch, {});
  }
}

// The loop ends late fetches after its answers. This timer does so while the cluster is silent.
Detached Member::enforce_max_wait() {
  const auto self = shared_from_this();
  const auto has_max_wait = [](const std::shared_ptr<Fetch>& each) {
    return each->until.has_value();
  };
  is_timer_running_ = true;
  for (;;) {
    if (const Client* const client = background_->client()) {
      answered_at_ = std::max<Clock::time_point>(answered_at_, client->counters().set_up_at);
    }
    end_late_fetches(kFetchGrace);
    if (background_->client() == nullptr || std::ranges::none_of(fetches_, has_max_wait)) break;
    co_await calls_.sleep(kMemberPause);
  }
  is_timer_running_ = false;
}

void Member::stop() {
  const auto held = background_->lock();
  stage_ = Stage::stopped;
  wake();
}

void Member::close(const Client::Callback& done) {
  const auto held = background_->lock();
  stop();
  close_waiters_.add([holdings = holdings_, done] { holdings->close(done); });
  if (activity_ != Activity::granting) close_waiters_.wake();
}

// --- idleness and obstacles ---------------------------------------------------------------------

bool Member::is_idle() const {
  const auto held = background_->lock();
  return has_waited_enough() && is_group_done_;
}

bool Member::has_waited_enough() const {
  const auto idle_ms = holdings_->settings.idle_ms;
  return idle_ms && idle_time_ > std::chrono::milliseconds(*idle_ms) && !expects_messages_;
}

void Member::note_busy() {
  const auto held = background_->lock();
  busy_at_ = background_->now();
  idle_time_ = {};
  is_group_done_ = false;
}

void Member::count_idle_time(Clock::time_point sent, Duration wait) {
  // A message that the member holds or gives back may be ready again soon.
  if (holdings_->holds_any() || holdings_->is_giving_back()) return;
  idle_time_ += std::min<Duration>(wait, background_->now() - std::max(sent, busy_at_));
}

std::optional<std::string> Member::obstacle() const {
  const auto held = background_->lock();
  if (!obstacle_ && holdings_->is_in_doubt()) return std::string(kNotRenewed);
  if (!obstacle_ && holdings_->awaits_room())
    return "a reply waits, because the data is at its limit";
  return obstacle_;
}

std::vector<std::string> Member::take_warnings() {
  const auto held = background_->lock();
  return holdings_->take_warnings();
}

// --- the loop -----------------------------------------------------------------------------------

void Member::wake() {
  end_fetches_if_stopped();
  if (activity_ == Activity::idle && !fetches_.empty()) serve_fetches();
  check_invariants();
}

Detached Member::serve_fetches() {
  const auto self = shared_from_this();
  activity_ = Activity::busy;
  while (!fetches_.empty()) {
    // Get the lease first: if it turns out to be lost, its messages start to go back.
    const LeaseId lease = joined_at_ && expects_messages_ ? holdings_->lease() : kNoLease;
    if (fetches_.empty() || would_overtake()) break;  // Holdings::on_change wakes the member again.

    const Next next = co_await next_step(lease);
    if (next == Next::leave_to_new_loop) co_return;
    close_waiters_.wake();
    if (next == Next::pause) {
      end_late_fetches();
      co_await calls_.sleep(kMemberPause * (1U << std::min(failed_reads_, kPauseDoublingsMax)));
    }
    end_fetches_if_stopped();
    check_invariants();
  }
  activity_ = Activity::idle;
}

Async<Member::Next> Member::next_step(LeaseId lease) {
  const bool takes_nothing = fetches_.front()->goal == Fetch::Goal::readiness;
  Next next = Next::proceed;
  if (!joined_at_) {
    next = co_await join();
  } else if (!expects_messages_) {
    next = co_await await_turn();
  } else if (holdings_->is_in_doubt() || holdings_->awaits_room()) {
    next = Next::pause;
  } else if (takes_nothing) {
    end_fetch(fetches_.front(), {});
  } else if (lease == kNoLease) {
    next = co_await grant_lease();
  } else {
    next = co_await take(lease);
  }
  co_return next;
}

// Returns whether invariant 2 forbids a take.
bool Member::would_overtake() const {
  return joined_at_ && holdings_->settings.concurrency == 0 && holdings_->is_giving_back();
}

bool Member::accept(const Outcome& outcome) {
  if (!outcome.ok()) return false;
  answered_at_ = background_->now();
  seen_ = std::max(seen_, outcome.revision);
  return background_->client() != nullptr;
}

Member::Next Member::handle_failure(const Outcome& outcome) {
  if (background_->client() == nullptr) return Next::proceed;         // The loop ends the fetches.
  if (outcome.reason == Reason::unknown_lease) return Next::proceed;  // Retry with a new lease.
  if (is_lack_of_room(outcome.reason) && count_max_ > 1) {
    count_max_ = (std::min(count_max_, kv::kMessagesAtOnceMax) + 9) / 10;
    return Next::proceed;
  }
  const bool may_retry = is_retryable(outcome.code) || outcome.code == ErrorCode::session_expired ||
                         outcome.reason == Reason::block_read_too_much;
  // Jobs that end make room, so a worker waits at the data limit.
  const bool waits_for_room =
      is_lack_of_room(outcome.reason) && holdings_->settings.concurrency > 0;
  note_busy();
  // A cluster that answers so is up. It may be converting the topic, or about to be upgraded.
  const bool is_not_ready =
      outcome.code == ErrorCode::overloaded || outcome.reason == Reason::node_too_old;
  if (is_not_ready || (stage_ == Stage::running && (may_retry || waits_for_room))) {
    obstacle_ = outcome.error().message;
    return Next::pause;
  }
  if (outcome.code == ErrorCode::pruned) {
    // A restore has replaced the cluster. The next fetch joins the new one.
    call_ = CallOptions().tied();
    seen_ = {};
    joined_at_.reset();
  }
  for (const auto& fetch : std::deque(fetches_)) end_fetch(fetch, outcome);
  return Next::proceed;
}

// The bytes may be on a node that is down or repairs them. If they are lost, the group waits here
// until somebody purges them. If a restore has replaced the cluster, the next take says so.
Member::Next Member::handle_failed_read(const Error& error) {
  if (background_->client() == nullptr || error.code == ErrorCode::unauthorized)
    return handle_failure(Outcome::of(error));
  note_busy();
  obstacle_ = "its next messages cannot be read: " + error.message;
  expects_messages_ = true;
  ++failed_reads_;
  return Next::pause;
}

void Member::check_invariants() const {
  invariant(stage_ != Stage::stopped || fetches_.empty(), "no fetch waits at a stopped member");
  invariant(activity_ != Activity::idle || fetches_.empty() || would_overtake(),
            "a member serves the fetches that wait");
  invariant(activity_ == Activity::busy || !holdings_->is_taking,
            "a member has one request under way");
}

// --- the steps of the loop ----------------------------------------------------------------------

// Creates the group, unless it exists.
Async<Member::Next> Member::join() {
  const bool skips_old = holdings_->settings.skips_old && stage_ == Stage::starting;
  const kv::EditTopic::Edit edit{Topic::Action::add_group, skips_old ? UINT64_MAX : 0};
  const std::string body = edit.encode();
  const kv::Operation command = kv::EditTopic{{holdings_->group.prefix, body}};
  const Outcome outcome = co_await calls_.execute(command, call_);
  if (!accept(outcome)) co_return handle_failure(outcome);

  const auto edited = kv::EditTopic::Edited::of(outcome.value.view());
  const bool is_worker = holdings_->settings.concurrency > 0;
  joined_at_ = is_worker ? ClusterTime(0) : edited.time;
  if (stage_ == Stage::starting) stage_ = Stage::running;
  const auto waiting = fetches_;
  for (const auto& each : waiting) {
    if (each->count == 0) end_fetch(each, {});
  }
  co_return Next::proceed;
}

// Waits at a node until a message is ready. This writes nothing, so an idle member adds no blocks.
Async<Member::Next> Member::await_turn() {
  const Clock::time_point sent = background_->now();
  Duration wait = poll_wait(background_->host());
  if (const auto idle_ms = holdings_->settings.idle_ms) {
    const Duration idle = std::chrono::milliseconds(*idle_ms);
    wait = std::clamp(idle - idle_time_, kIdlePollMin, kIdlePollMax);
  }
  if (obstacle_) wait = std::min(wait, kIdlePollMax);  // A poll's answer shows the outage is over.
  for (const auto& each : fetches_) {
    if (each->until) wait = std::min<Duration>(wait, *each->until - background_->now());
  }
  count_max_ = kv::kBatchMessagesMax;
  const std::uint64_t replaced_before = replaced_polls_;
  activity_ = Activity::polling;
  const auto reply = co_await calls_.turn(holdings_->group.prefix, seen_, wait, call_);
  if (replaced_polls_ != replaced_before) co_return Next::leave_to_new_loop;
  activity_ = Activity::busy;
  if (!reply) co_return handle_failure(Outcome::of(reply.error()));

  answered_at_ = background_->now();
  obstacle_.reset();
  count_idle_time(sent, wait);
  expects_messages_ = !reply->page.changes.empty();
  if (!expects_messages_) end_late_fetches();
  if (!has_waited_enough() || is_group_done_) co_return Next::proceed;
  const Next next = co_await confirm_idleness();
  co_return next;
}

// Restarts the idle time if the group still has a message that may come to this member.
Async<Member::Next> Member::confirm_idleness() {
  const kv::GroupKeys& group = holdings_->group;
  // The page begins with this group, however many the topic has.
  const kv::TopicQuery query{.prefix = group.topic.prefix, .from = group.prefix};
  const Result<kv::TopicPage> page = co_await calls_.topics(query, call_);
  if (!page) co_return handle_failure(Outcome::of(page.error()));
  if (has_unfinished_messages(*page, kv::group_of(group.prefix))) note_busy();
  is_group_done_ = has_waited_enough();
  co_return Next::proceed;
}

Async<Member::Next> Member::grant_lease() {
  const kv::EditTopic::Edit edit{Topic::Action::grant, holdings_->settings.ttl_ms};
  const std::string body = edit.encode();
  const kv::Operation command = kv::EditTopic{{holdings_->group.prefix, body}};
  const LeaseClock::time_point sent = background_->lease_now();
  activity_ = Activity::granting;
  const Outcome outcome = co_await calls_.execute(command, call_);
  activity_ = Activity::busy;
  if (!accept(outcome)) co_return handle_failure(outcome);

  holdings_->add_lease(LeaseId(kv::EditTopic::Edited::of(outcome.value.view()).count), sent);
  // The answer may have taken longer than the lease lasts.
  if (holdings_->lease() == kNoLease) co_return Next::pause;
  co_return Next::proceed;
}

// Asks for as many messages as all waiting fetches want together.
std::string Member::encode_take(LeaseId lease) const {
  const MemberSettings& settings = holdings_->settings;
  std::size_t count = 0;
  for (const auto& fetch : fetches_) {
    count = std::min(count + std::min(fetch->count, count_max_), count_max_);
  }
  const kv::Take::Request request{
      .lease = lease,
      .count = static_cast<std::uint32_t>(count),
      .attempts_max = settings.attempts_max,
      .has_others = settings.concurrency > 1 || holdings_->holds_any(),
      .has_suspect = settings.concurrency > 1 && holdings_->holds_suspect(),
      .joined = *joined_at_,
      .member = name_};
  return request.encode();
}

Async<Member::Next> Member::take(LeaseId lease) {
  const std::string body = encode_take(lease);
  const kv::Operation command = kv::Take{{holdings_->group.prefix, body}};
  holdings_->is_taking = true;
  Outcome outcome = co_await calls_.execute(command, call_);
  holdings_->is_taking = false;
  // A prune drops the reason of a refusal that the session keeps for a retry. If the group is
  // missing rather than the lease, the next request says so.
  if (outcome.code == ErrorCode::not_found && outcome.reason == Reason::none) {
    outcome.reason = Reason::unknown_lease;
  }
  // Without an answer, the lease may hold messages that this member never sees. Renewing it would
  // block them for ever. Retiring it gives them back.
  if (outcome.outcome_unknown || outcome.reason == Reason::unknown_lease) holdings_->retire();
  if (!accept(outcome)) co_return handle_failure(outcome);

  kv::Take::Taken taken = kv::Take::Taken::of(outcome.value.view());
  expects_messages_ = taken.has_more;
  // If the lease was lost or retired meanwhile, its end gives these messages back.
  if (holdings_->lease() != lease) co_return Next::pause;
  if (!taken.given.empty()) {
    const Next next = co_await receive(lease, std::move(taken), outcome);
    co_return next;
  }
  obstacle_.reset();
  failed_reads_ = 0;
  if (taken.is_held_back) co_return Next::pause;
  // With `has_more`, the take has only prepared the messages for the next one.
  if (!taken.has_more) end_late_fetches();
  co_return Next::proceed;
}

// Gets the bytes of the messages that a take has given, and delivers them.
Async<Member::Next> Member::receive(LeaseId lease, kv::Take::Taken taken, const Outcome& outcome) {
  std::vector<kv::NumberRange> numbers;
  numbers.reserve(taken.given.size());
  for (const kv::Take::Given& each : taken.given) numbers.push_back(each.numbers);
  const std::string topic(kv::topic_of(holdings_->group.prefix));
  const SharedBytes page = outcome.value.slice(outcome.value.size() - taken.page.size());
  holdings_->is_taking = true;
  Result<LoadedMessages> loaded =
      co_await read_kept_messages(calls_, topic, std::move(numbers), page, call_);
  holdings_->is_taking = false;
  if (background_->client() == nullptr || holdings_->lease() != lease) co_return Next::pause;

  joined_at_ = ClusterTime(0);
  note_busy();
  Holdings::Added added = holdings_->add(std::move(taken), outcome.revision,
                                         loaded ? std::move(*loaded) : LoadedMessages());
  if (!loaded) {
    holdings_->settle(added.missing, {Verdict::Kind::unseen}, ignore_outcome);
    co_return handle_failed_read(loaded.error());
  }
  answered_at_ = background_->now();
  obstacle_.reset();
  failed_reads_ = 0;
  // The topic has dropped these since the take, so nothing is left to do for them.
  if (!added.missing.empty()) holdings_->settle(added.missing, {.is_final = true}, ignore_outcome);
  deliver(std::move(added.loaded));
  co_return Next::proceed;
}

// Serves the fetches in their order. Messages go back if their fetches have ended meanwhile, or if
// the answer was so late that they are in doubt.
void Member::deliver(Messages messages) {
  while (!messages.empty() && !fetches_.empty() && !holdings_->is_in_doubt()) {
    Fetch& fetch = *fetches_.front();
    if (fetch.goal == Fetch::Goal::readiness) break;
    const auto rest =
        messages.begin() + static_cast<std::ptrdiff_t>(std::min(fetch.count, messages.size()));
    if (fetch.goal == Fetch::Goal::messages) messages.front()->see();
    fetch.messages.assign(std::move_iterator(messages.begin()), std::move_iterator(rest));
    messages.erase(messages.begin(), rest);
    end_fetch(fetches_.front(), {});
  }
  if (!messages.empty()) holdings_->settle(messages, {Verdict::Kind::unseen}, ignore_outcome);
}

}  // namespace paxledger::client
