#include "client/coordination/member.hpp"

#include <algorithm>

#include "client/coordination/compat/old_topics.hpp"
#include "client/coordination/overview.hpp"

namespace paxledger::client {

Member::Member(Client& client, kv::GroupKeys group, const MemberSettings& settings)
    : background_(client.background()),
      holdings_(std::make_shared<Holdings>(client, std::move(group), settings)),
      name_(own_name(client.host())) {
  const auto [ttl_ms, skips_old, attempts, backoff, backoff_max, ack_within, concurrency] =
      settings;
  if (attempts == 0 && backoff == 0 && ack_within == 0 && concurrency == 0)
    recipes_ = member_by_recipe(holdings_->group, name_, ttl_ms, skips_old);
}

std::shared_ptr<Member> Member::open(Client& client, std::string_view topic, std::string_view group,
                                     const MemberSettings& settings) {
  const auto member =
      std::make_shared<Member>(client, kv::GroupKeys(kv::TopicKeys(topic), group), settings);
  member->holdings_->on_change = [weak = std::weak_ptr(member)] {
    if (const auto self = weak.lock()) self->proceed();
  };
  return {member.get(), [member](Member*) { member->close([](const Outcome&) {}); }};
}

// --- fetches ------------------------------------------------------------------------------------

void Member::fetch(const std::shared_ptr<Fetch>& fetch, std::optional<Duration> patience,
                   Client::Callback done) {
  const auto held = background_->lock();
  if (fetch->count == 0 && has_begun_ && !is_stopped_) return done({});
  if (patience) fetch->until = background_->now() + *patience;
  fetch->done = std::move(done);
  fetches_.push_back(fetch);
  if (patience) is_polling_ = false;  // that poll may last too long
  proceed();
  if (patience && !is_watching_time_) watch_the_time();
}

Result<Messages> Member::fetch(std::size_t count, std::optional<Duration> patience) {
  const auto wanted = std::make_shared<Fetch>(Fetch{count});
  const Outcome outcome = await([&](const auto& done) { fetch(wanted, patience, done); });
  if (!outcome.ok()) return outcome.error();
  return wanted->messages;
}

void Member::cancel(const std::shared_ptr<Fetch>& fetch, const Client::Callback& done) {
  const auto held = background_->lock();
  const Messages messages = std::exchange(fetch->messages, {});
  end(fetch, Outcome::of({ErrorCode::shutting_down, "the wait was cancelled", Reason::closed}));
  holdings_->settle(messages, {Verdict::Kind::unseen}, done);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): it may be the one that is erased
void Member::end(std::shared_ptr<Fetch> fetch, const Outcome& outcome) {
  if (std::erase(fetches_, fetch) > 0) std::exchange(fetch->done, nullptr)(outcome);
}

// One with a message runs a recipe, which keeps the time itself.
void Member::end_late(Duration grace) {
  const Clock::time_point now = background_->now();
  for (const auto& fetch : std::deque(fetches_)) {
    if (fetch->until && fetch->messages.empty() &&
        std::max(*fetch->until, answered_at_) + grace <= now)
      end(fetch, {});
  }
}

void Member::watch_the_time() {
  end_late(std::chrono::seconds(1));
  is_watching_time_ =
      background_->client() != nullptr &&
      std::ranges::any_of(fetches_, [](const auto& each) { return each->until.has_value(); });
  if (!is_watching_time_) return;
  background_->after(std::chrono::milliseconds(100),
                     [self = shared_from_this()] { self->watch_the_time(); });
}

void Member::stop() {
  const auto held = background_->lock();
  is_stopped_ = true;
  proceed();
}

void Member::close(const Client::Callback& done) {
  const auto held = background_->lock();
  stop();
  closers_.add([holdings = holdings_, done] { holdings->close(done); });
  if (!is_granting_) closers_.wake();
}

// --- requests -----------------------------------------------------------------------------------

void Member::proceed() {
  while (!fetches_.empty() && (is_stopped_ || background_->client() == nullptr)) {
    const Error closed{ErrorCode::shutting_down, "the subscription is closed", Reason::closed};
    end(fetches_.front(), Outcome::of(is_stopped_ ? closed : client_was_closed()));
  }
  if (fetches_.empty() || is_busy_ || is_polling_) return;
  if (recipes_) return choose_way();
  if (!joined_) return join();
  if (expects_messages_) std::ignore = holdings_->lease();  // which may find it lost
  if (is_busy_ || (holdings_->settings.concurrency == 0 && holdings_->is_giving_back())) return;
  if (!expects_messages_) return await_turn();
  const LeaseId lease = holdings_->lease();
  lease == kNoLease ? grant() : take(lease);
}

Client::Callback Member::request(std::function<void(const Outcome&)> then) {
  is_busy_ = true;
  return background_->locked(
      [self = shared_from_this(), then = std::move(then)](const Outcome& outcome) {
        self->is_granting_ = false;
        if (outcome.ok()) {
          self->answered_at_ = self->background_->now();
          self->seen_ = std::max(self->seen_, outcome.revision);
        }
        if (self->background_->client() != nullptr)
          outcome.ok() ? then(outcome) : self->fail(outcome);
        self->closers_.wake();
        const auto go_on = [self] {
          self->is_busy_ = false;
          self->proceed();
        };
        if (!std::exchange(self->pauses_, false)) return go_on();
        self->background_->after(std::chrono::milliseconds(100), go_on);
      });
}

void Member::fail(const Outcome& outcome) {
  const bool may_retry = is_retryable(outcome.code) || outcome.code == ErrorCode::session_expired ||
                         outcome.reason == Reason::block_read_too_much;
  if (outcome.reason == Reason::unknown_lease) return;
  if (outcome.reason == Reason::data_limit && count_max_ > 1)
    return void(count_max_ = (count_max_ + 9) / 10);
  if (has_begun_ && may_retry) return pause();
  if (outcome.code == ErrorCode::pruned) {
    call_ = CallOptions().tied();
    seen_ = {};
    joined_.reset();
  }
  for (const auto& fetch : std::deque(fetches_)) end(fetch, outcome);
}

void Member::pause() {
  pauses_ = true;
  end_late({});
}

void Member::choose_way() {
  is_busy_ = true;
  const auto chosen = [self = shared_from_this()](const Result<bool>& has_commands,
                                                  const CallOptions&) {
    if (!has_commands) return self->request({})(Outcome::of(has_commands.error()));
    if (*has_commands) self->recipes_ = nullptr;
    if (self->recipes_ && !self->fetches_.empty() && self->background_->client() != nullptr)
      return self->run_recipe();
    self->is_busy_ = false;
    self->proceed();
  };
  ask_for_topic_commands(*background_->client(), holdings_->group.topic, {}, chosen);
}

void Member::run_recipe() {
  const auto fetch = fetches_.front();
  const auto message = std::make_shared<Message>(*background_->client(), holdings_);
  message->see();
  fetch->messages = {message};
  holdings_->add_alone(message);
  std::optional<Duration> patience;
  if (fetch->until) patience = *fetch->until - background_->now();
  message->run(recipes_(fetch->count == 0), patience, {},
               [self = shared_from_this(), fetch](const Outcome& outcome) {
                 if (!outcome.ok() || fetch->count == 0) fetch->messages.clear();
                 self->has_begun_ = self->has_begun_ || outcome.ok();
                 self->is_busy_ = false;
                 const bool is_late = outcome.code == ErrorCode::not_found ||
                                      (outcome.code == ErrorCode::timeout && fetch->until &&
                                       *fetch->until <= self->background_->now());
                 self->end(fetch, is_late ? Outcome() : outcome);
                 self->proceed();
               });
}

void Member::join() {
  const bool skips_old = holdings_->settings.skips_old && !has_begun_;
  const kv::EditTopic::Edit edit{Topic::Action::add_group, skips_old ? UINT64_MAX : 0};
  const auto joined = [this](const Outcome& outcome) {
    const bool is_worker = holdings_->settings.concurrency > 0;
    joined_ = is_worker ? ClusterTime(0) : kv::EditTopic::Edited::of(outcome.value.view()).time;
    has_begun_ = true;
    for (const auto& fetch : std::deque(fetches_)) {
      if (fetch->count == 0) end(fetch, {});
    }
  };
  background_->client()->execute(kv::EditTopic{{holdings_->group.prefix, edit.encode()}}, call_,
                                 request(joined));
}

// It writes nothing, so an idle member adds no blocks.
void Member::await_turn() {
  Duration wait = poll_wait(background_->host());
  for (const auto& fetch : fetches_) {
    if (fetch->until) wait = std::min<Duration>(wait, *fetch->until - background_->now());
  }
  is_polling_ = true;
  count_max_ = kv::kMessagesAtOnceMax;
  const auto answered = [self = shared_from_this(),
                         poll = ++polls_](const Result<wire::ChangesReply>& reply) {
    if (self->polls_ != poll || !std::exchange(self->is_polling_, false)) return;
    if (!reply) return self->request({})(Outcome::of(reply.error()));
    self->answered_at_ = self->background_->now();
    self->expects_messages_ = !reply->page.changes.empty();
    if (!self->expects_messages_) self->end_late({});
    self->proceed();
  };
  background_->client()->turn(holdings_->group.prefix, seen_, wait, call_,
                              background_->locked(answered));
}

void Member::grant() {
  const auto granted = [this, sent = background_->lease_now()](const Outcome& outcome) {
    holdings_->add_lease(LeaseId(kv::EditTopic::Edited::of(outcome.value.view()).count), sent);
    if (holdings_->lease() == kNoLease) pause();  // the answer took longer than the lease lasts
  };
  is_granting_ = true;
  const kv::EditTopic::Edit edit{Topic::Action::grant, holdings_->settings.ttl_ms};
  background_->client()->execute(kv::EditTopic{{holdings_->group.prefix, edit.encode()}}, call_,
                                 request(granted));
}

void Member::take(LeaseId lease) {
  const MemberSettings& settings = holdings_->settings;
  std::size_t count = 0;
  for (const auto& fetch : fetches_)
    count = std::min(count + std::min(fetch->count, count_max_), count_max_);
  const kv::Take::Wish wish{.lease = lease,
                            .count = static_cast<std::uint32_t>(count),
                            .attempts_max = settings.attempts_max,
                            .has_others = settings.concurrency > 1 || holdings_->holds_any(),
                            .has_suspect = settings.concurrency > 1 && holdings_->holds_suspect(),
                            .joined = *joined_,
                            .member = name_};
  const auto took = request([this, lease](const Outcome& outcome) {
    const auto taken = kv::Take::Taken::of(outcome.value.view());
    expects_messages_ = taken.has_more;
    if (holdings_->lease() != lease) return pause();  // its end gives them back
    if (taken.messages.empty()) return taken.is_held_back ? pause() : end_late({});
    joined_ = ClusterTime(0);
    deliver(holdings_->add(taken, outcome.revision));
  });
  holdings_->is_taking = true;
  const auto answered = [holdings = holdings_, took](const Outcome& outcome) {
    holdings->is_taking = false;
    if (outcome.outcome_unknown || outcome.reason == Reason::unknown_lease) holdings->retire();
    took(outcome);
  };
  background_->client()->execute(kv::Take{{holdings_->group.prefix, wish.encode()}}, call_,
                                 background_->locked(answered));
}

void Member::deliver(Messages messages) {
  while (!messages.empty() && !fetches_.empty()) {
    Fetch& fetch = *fetches_.front();
    const auto rest =
        messages.begin() + static_cast<std::ptrdiff_t>(std::min(fetch.count, messages.size()));
    messages.front()->see();
    fetch.messages.assign(messages.begin(), rest);
    messages.erase(messages.begin(), rest);
    end(fetches_.front(), {});
  }
  if (!messages.empty())
    holdings_->settle(messages, {Verdict::Kind::unseen}, [](const Outcome&) {});
}

}  // namespace paxledger::client
