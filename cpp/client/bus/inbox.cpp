#include "client/bus/inbox.hpp"

#include <algorithm>

namespace paxledger::client {

std::shared_ptr<Inbox> Inbox::open(Client& client) {
  const auto inbox = std::make_shared<Inbox>(client);
  // Fetches keep the inbox alive, so callers get a pointer with a separate reference count.
  return {inbox.get(), [inbox](Inbox*) { inbox->close(); }};
}

// --- sources ------------------------------------------------------------------------------------

void Inbox::add(SourceId id, Member& member, int priority) {
  const auto held = background_->lock();
  invariant(member.background_ == background_, "the members of an inbox are of its client");
  if (is_closed_) return;
  const auto shared = member.shared_from_this();
  const auto known = std::ranges::find(sources_, shared, &Source::member);
  const SourcePointer source =
      known != sources_.end() ? *known : sources_.emplace_back(std::make_shared<Source>());
  *source = {.member = shared, .id = id, .priority = priority, .fetch = source->fetch};
  // A member that was in another inbox may still count against the limit there.
  std::erase_if(member.inboxes_,
                [this](const auto& each) { return each.expired() || each.lock().get() == this; });
  member.inboxes_.push_back(weak_from_this());
  if (!source->fetch) start_fetch(source, Fetch::Goal::readiness, 1);
}

void Inbox::remove(SourceId id) {
  const auto held = background_->lock();
  for (const SourcePointer& source : std::list(sources_)) {
    if (source->id == id) withdraw(*source);
  }
}

void Inbox::close() {
  const auto held = background_->lock();
  is_closed_ = true;
  for (const SourcePointer& source : std::exchange(sources_, {})) withdraw(*source);
  waiters_.wake();
}

void Inbox::withdraw(Source& source) {
  source.is_removed = true;
  Messages unread;
  for (const auto& [id, message] : messages_) {
    if (id == source.id) unread.push_back(message);
  }
  std::erase_if(messages_, [&](const Delivery& each) { return each.first == source.id; });
  source.member->settle(unread, {Verdict::Kind::unseen}, ignore_outcome);
  // A take runs to its end, because its messages count against the limit.
  const std::shared_ptr<Fetch> fetch = source.fetch;
  if (fetch && fetch->goal == Fetch::Goal::readiness) source.member->cancel(fetch, ignore_outcome);
}

// --- taking -------------------------------------------------------------------------------------

void Inbox::set_prefetch(std::size_t count) {
  const auto held = background_->lock();
  prefetch_ = count;
  advance();
}

void Inbox::advance() {
  sources_.remove_if([](const SourcePointer& each) {
    return each->is_removed && !each->fetch && each->member->holdings_->unsettled_count() == 0;
  });
  if (!is_taking_) start_take();
  if (is_ready()) waiters_.wake();
}

void Inbox::start_take() {
  std::size_t unsettled = 0;
  SourcePointer next;
  for (const SourcePointer& each : sources_) {
    unsettled += each->member->holdings_->unsettled_count();
    if (each->is_removed || each->fetch) continue;
    if (!next || each->priority > next->priority) next = each;
  }
  if (!next || unsettled >= prefetch_) return;
  // Whatever the limit is, no more than one full take waits for a slow reader.
  if (messages_.size() >= kv::kBatchMessagesMax) return;
  const std::size_t count =
      std::min(prefetch_ - unsettled, kv::kBatchMessagesMax - messages_.size());

  sources_.remove(next);
  sources_.push_back(next);
  is_taking_ = true;
  start_fetch(next, Fetch::Goal::one_take, count);
}

void Inbox::start_fetch(const SourcePointer& source, Fetch::Goal goal, std::size_t count) {
  const auto fetch = std::make_shared<Fetch>(Fetch{count, goal});
  source->fetch = fetch;
  source->member->fetch(fetch, std::nullopt,
                        [self = shared_from_this(), source](const Outcome& outcome) {
                          self->on_fetched(source, outcome);
                        });
}

void Inbox::on_fetched(const SourcePointer& source, const Outcome& outcome) {
  const std::shared_ptr<Fetch> fetch = std::exchange(source->fetch, nullptr);
  const bool was_take = fetch->goal == Fetch::Goal::one_take;
  for (const auto& message : fetch->messages) messages_.emplace_back(source->id, message);

  // After a restore, the next fetch joins the new cluster.
  const bool has_failed = !outcome.ok() && outcome.code != ErrorCode::pruned;
  const bool has_more =
      was_take ? !fetch->messages.empty() && source->member->expects_messages_ : outcome.ok();
  if (has_failed && !source->is_removed) failures_.emplace_back(source->id, outcome.error());
  if (has_failed || source->is_removed) {
    withdraw(*source);
  } else if (!has_more) {
    start_fetch(source, Fetch::Goal::readiness, 1);
  }
  if (was_take) is_taking_ = false;
  advance();
}

// --- the reader ---------------------------------------------------------------------------------

void Inbox::signal(SourceId id) {
  const auto held = background_->lock();
  signalled_.push_back(id);
  waiters_.wake();
}

void Inbox::signal_when_ready(SourceId id, Watch& watch) {
  watch.when_ready([weak = weak_from_this(), id] {
    if (const auto self = weak.lock()) self->signal(id);
  });
}

bool Inbox::is_ready() const {
  if (is_closed_ || !failures_.empty() || !signalled_.empty()) return true;
  return std::ranges::any_of(messages_,
                             [](const Delivery& each) { return !each.second->is_in_doubt(); });
}

void Inbox::when_ready(std::function<void()> ready) {
  const auto held = background_->lock();
  if (is_ready()) return ready();
  waiters_.add(std::move(ready));
}

Inbox::Arrivals Inbox::take(std::size_t count) {
  const auto held = background_->lock();
  Arrivals arrivals{{}, std::exchange(failures_, {}), std::exchange(signalled_, {})};
  auto next = messages_.begin();
  while (next != messages_.end() && arrivals.messages.size() < count) {
    if (next->second->is_in_doubt()) {
      ++next;
      continue;
    }
    if (!next->second->ending()) arrivals.messages.push_back(*next);
    next = messages_.erase(next);
  }
  if (!arrivals.messages.empty()) arrivals.messages.front().second->see();
  advance();
  return arrivals;
}

}  // namespace paxledger::client
