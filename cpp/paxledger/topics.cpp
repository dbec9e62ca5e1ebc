// The calls for topics.
#include "paxledger/client_state.hpp"

namespace paxledger {

struct Topic::State {
  std::shared_ptr<ClientState> owner;
  std::string name;
  client::Topic core{name};
};

// With a watch, or in a group.
struct Subscription::State {
  std::shared_ptr<ClientState> owner;
  std::optional<Watch> watch;
  std::optional<Own<client::Member>> member;

  [[nodiscard]] std::optional<Lock> take(bool only_joins, std::optional<Seconds> timeout) const {
    return owner->hold("subscribe: ", [&](client::Hold& hold, const auto& done) {
      (*member)->take(hold, only_joins, duration_of(timeout), done);
    });
  }
};

void Message::ack() {
  if (!claim) return;
  client::Hold& hold = ClientState::hold_of(*claim);
  client::Client& client = ClientState::owner_of(*claim).core();
  run("ack: ", [&](const auto& done) { client::acknowledge(client, hold, done); });
}

void Message::release() {
  if (claim) claim->release();
}

std::optional<Message> Subscription::next(std::optional<Seconds> timeout) {
  if (state_->watch) {
    auto change = state_->watch->next(timeout);
    if (!change) return std::nullopt;
    return Message{std::move(change->value), change->revision};
  }
  auto taken = state_->take(false, timeout);
  if (!taken) return std::nullopt;
  recipes::Claim claim = ClientState::hold_of(*taken).claim();
  return Message{std::move(claim.value), claim.message.value(), claim.attempt, std::move(taken)};
}

void Subscription::close() {
  if (state_->watch) return state_->watch->close();
  const Own<client::Member>& member = *state_->member;
  if (!member.is_forked()) client::await([&](const auto& done) { member->close(done); });
}

Topic Client::topic(std::string_view name) {
  check_name("topic", name);
  return Topic(std::make_shared<Topic::State>(Topic::State{state(), std::string(name)}));
}

std::uint64_t Topic::publish(std::string_view value, std::optional<Seconds> timeout) const {
  const auto start = [&](const auto& done) {
    state_->core.publish(state_->owner->core(), value, {duration_of(timeout)}, done);
  };
  return run(context_of("publish", state_->name), start).revision.value();
}

Subscription Topic::subscribe(const SubscribeOptions& options) const {
  const auto state = std::make_shared<Subscription::State>(Subscription::State{state_->owner});
  if (options.group) {
    check_name("group", *options.group);
    state->member.emplace(
        std::make_shared<client::Member>(state->owner->core(), state_->name, *options.group,
                                         milliseconds_of(options.ttl), options.only_new));
    std::ignore = state->take(true, std::nullopt);
  } else {
    state->watch = state->owner->watch(state_->core.messages(options.only_new), {});
  }
  return Subscription(state);
}

void Topic::retain(const Retention& retention) const {
  if (retention.count == 0U) throw BadRequest("count must be at least 1");
  const recipes::Retention kept{retention.count.value_or(0),
                                retention.age ? milliseconds_of(*retention.age) : 0};
  run("retain: ",
      [&](const auto& done) { state_->core.retain(state_->owner->core(), kept, done); });
}

std::uint64_t Topic::count() const {
  const auto start = [this](const auto& done) {
    client::count(state_->owner->core(), state_->core.message_keys(), kv::Consistency::linearizable,
                  {}, {}, done);
  };
  return run(context_of("count", state_->name), start).count;
}

void Topic::remove() const {
  run<client::ReceiptOutcome>(context_of("remove", state_->name), [this](const auto& done) {
    client::remove_range(state_->owner->core(), state_->core.all_keys(), {}, {}, done);
  });
}

}  // namespace paxledger
