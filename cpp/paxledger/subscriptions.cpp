// Reading topics: messages, subscriptions and workers.
#include <cstdio>

#include "client/bus/worker.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

client::MemberSettings settings_of(const SubscribeOptions& options, std::uint32_t concurrency = 0) {
  if (options.max_attempts == 0U) throw BadRequest("max_attempts must be at least 1");
  if (options.backoff.longest < options.backoff.first)
    throw BadRequest("the longest backoff is below the first");
  if (options.since || options.subscriber)
    throw BadRequest("a group takes neither since nor a subscriber");
  check_name("group", options.group.value_or(""));
  return {milliseconds_of(options.ttl),
          options.only_new,
          options.max_attempts.value_or(0),
          delay_ms_of(options.backoff.first),
          delay_ms_of(options.backoff.longest),
          options.ack_within ? milliseconds_of(*options.ack_within) : 0,
          concurrency,
          options.keep_in_outage};
}

Message public_message(ClientState& owner, const std::shared_ptr<client::Message>& held,
                       bool releases) {
  held->see();
  return {std::string(held->value()), held->number().value(), held->attempt(),
          owner.lock_of(held, releases), std::string(held->topic())};
}

void settle_message(const Message& message, const client::Verdict& verdict, const char* context) {
  if (message.claim)
    run(context, [&](const auto& done) { core_of(message)->settle(verdict, done); });
}

}  // namespace

struct Message::Place {
  std::weak_ptr<client::Subscription> subscription;
  Revision number;
  std::uint64_t round = 0;
  unsigned generation = client::fork_generation();

  void acknowledge() const {
    if (generation != client::fork_generation()) refuse_in_fork();
    const auto open = subscription.lock();
    if (!open) throw ClosedError("ack: the subscription is closed");
    const auto moved = open->ack(number, round);
    if (!moved) check(client::Outcome::of(moved.error()), "ack: ");
  }
};

std::shared_ptr<client::Message> core_of(const Message& message) {
  auto core = message.claim ? std::dynamic_pointer_cast<client::Message>(
                                  ClientState::hold_of(*message.claim).shared_from_this())
                            : nullptr;
  if (!core) throw BadRequest("ack takes a message of a group");
  return core;
}

bool Message::in_doubt() const {
  return claim && core_of(*this)->is_in_doubt();
}

void Message::ack() {
  if (place) return place->acknowledge();
  if (claim) std::ignore = ClientState::owner_of(*claim).usable();
  settle_message(*this, {}, "ack: ");
}

void Message::reject(std::string_view error) {
  settle_message(*this, {client::Verdict::Kind::dead, {}, std::string(error)}, "reject: ");
}

void Message::release(std::optional<Seconds> delay, std::string_view error) {
  client::Verdict verdict{client::Verdict::Kind::failed, {}, std::string(error)};
  if (delay) verdict.delay_ms = delay_ms_of(*delay);
  settle_message(*this, verdict, "release: ");
}

void Message::extend(std::optional<Seconds> time) {
  if (!claim) return;
  const auto extended = core_of(*this)->extend(time ? milliseconds_of(*time) : 0);
  if (!extended) check(client::Outcome::of(extended.error()), "extend: ");
}

// A subscription reads as the member of a group, or without one.
struct Subscription::State {
  std::shared_ptr<ClientState> owner;
  std::optional<Own<client::Subscription>> reader;
  bool is_named = false;
  std::optional<Own<client::Member>> member;

  explicit State(std::shared_ptr<ClientState> its_owner) : owner(std::move(its_owner)) {}
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  // The program may end next, so this waits until the place is stored.
  ~State() {
    if (is_named) std::ignore = close_reader();
  }

  [[nodiscard]] client::Outcome close_reader() const {
    if (reader->is_forked()) return {};
    return client::await([&](const auto& done) { (*reader)->close(done); });
  }

  [[nodiscard]] std::optional<Message> read(std::optional<Duration> timeout) const {
    const auto next = value_or_throw((*reader)->wait(timeout), "subscribe: ");
    if (!next) return std::nullopt;
    Message message{.value = std::string(next->value),
                    .revision = next->number.value(),
                    .topic = std::string(next->topic)};
    if (is_named) {
      message.place = std::make_shared<Message::Place>(
          Message::Place{reader->shared(), next->number, next->round});
    }
    return message;
  }

  void settle(const std::vector<Message>& messages, client::Verdict::Kind verdict,
              const char* context) const {
    if (!member) return;
    client::Messages held(messages.size());
    std::ranges::transform(messages, held.begin(), core_of);
    run(context, [&](const auto& done) { (*member)->settle(held, {verdict}, done); });
  }
};

std::vector<Message> Subscription::fetch(std::size_t count, std::optional<Seconds> timeout) {
  if (count == 0) throw BadRequest("count must be at least 1");
  std::vector<Message> messages;
  while (state_->reader && messages.size() < count) {
    auto message = state_->read(messages.empty() ? duration_of(timeout) : Duration::zero());
    if (!message) break;
    messages.push_back(std::move(*message));
  }
  if (state_->reader) return messages;
  const client::Messages fetched =
      value_or_throw((*state_->member)->fetch(count, duration_of(timeout)), "subscribe: ");
  messages.reserve(fetched.size());
  for (const auto& held : fetched) messages.push_back(public_message(*state_->owner, held, true));
  return messages;
}

std::optional<Message> Subscription::next(std::optional<Seconds> timeout) {
  std::vector<Message> messages = fetch(1, timeout);
  if (messages.empty()) return std::nullopt;
  return std::move(messages.front());
}

void Subscription::ack(const std::vector<Message>& messages) {
  for (const Message& message : messages) {
    if (message.place) message.place->acknowledge();
  }
  state_->settle(messages, client::Verdict::Kind::done, "ack: ");
}

void Subscription::give_back(const std::vector<Message>& messages) {
  state_->settle(messages, client::Verdict::Kind::unseen, "give_back: ");
}

void Subscription::close() {
  if (state_->reader) return check(state_->close_reader(), "close: the place is not stored: ");
  const Own<client::Member>& member = *state_->member;
  if (!member.is_forked()) client::await([&](const auto& done) { member->close(done); });
}

Subscription ClientState::subscribe(std::string_view topic, bool is_prefix,
                                    const SubscribeOptions& options) {
  if (options.max_attempts || options.ack_within || options.backoff.longest != Seconds(0))
    throw BadRequest("max_attempts, backoff and ack_within need a group");
  if (options.keep_in_outage) throw BadRequest("keep_in_outage needs a group");
  if (options.subscriber) check_name("subscriber", *options.subscriber);
  client::SubscriptionQuery query{std::string(topic), is_prefix,
                                  start_of(options.since, options.only_new), options.subscriber};
  if (options.subscriber) query.ttl_ms = milliseconds_of(options.ttl);

  OpenClient& connection = usable();
  const std::string context = context_of("subscribe", topic);
  const auto reader =
      value_or_throw(client::Subscription::open(*connection.client, std::move(query)), context);
  run(context, [&](const auto& done) { reader->start(done); });
  const auto state = std::make_shared<Subscription::State>(shared_from_this());
  state->reader.emplace(reader);
  state->is_named = options.subscriber.has_value();
  if (state->is_named) {
    const std::lock_guard lock(connection.mutex);
    std::erase_if(connection.subscribers, [](const auto& each) { return each.expired(); });
    connection.subscribers.push_back(reader);
  }
  return Subscription(state);
}

Subscription Client::subscribe(std::string_view prefix, const SubscribeOptions& options) {
  if (options.group) throw BadRequest("a group reads one topic, and not a prefix");
  if (!prefix.empty()) check_name("prefix of topics", prefix);
  return state()->subscribe(prefix, true, options);
}

Subscription Topic::subscribe(const SubscribeOptions& options) const {
  if (!options.group) return state_->owner->subscribe(state_->name, false, options);
  const auto state = std::make_shared<Subscription::State>(state_->owner);
  state->member.emplace(client::Member::open(state->owner->core(), state_->name, *options.group,
                                             settings_of(options)));
  value_or_throw((*state->member)->fetch(0, std::nullopt), "subscribe: ");
  return Subscription(state);
}

void Topic::work(const std::function<void(Message&)>& handler, const WorkOptions& options) const {
  if (options.concurrency < 1 || options.concurrency > client::kConcurrencyMax)
    throw BadRequest("concurrency must be 1 to 1000");
  const SubscribeOptions subscribed{options.group,         options.only_new, options.ttl,
                                    options.max_attempts,  options.backoff,  options.ack_within,
                                    options.keep_in_outage};
  client::MemberSettings settings = settings_of(subscribed, options.concurrency);
  settings.keeps_overdue = true;
  if (const auto idle = duration_of(options.idle))
    settings.idle_ms = std::chrono::ceil<std::chrono::milliseconds>(*idle).count();
  const auto member =
      client::Member::open(state_->owner->core(), state_->name, options.group, settings);
  const auto handle =
      [&](const std::shared_ptr<client::Message>& held) -> std::optional<client::JobFailure> {
    try {
      Message message = public_message(*state_->owner, held, false);
      handler(message);
      return std::nullopt;
    } catch (const DataLimit& error) {
      return client::JobFailure{.error = error.what(), .is_data_limit = true};
    } catch (const std::exception& error) {
      return client::JobFailure{error.what()};
    } catch (...) {
      return client::JobFailure{"an exception that is no std::exception"};
    }
  };
  const auto must_stop = [&] { return options.stop && options.stop(); };
  const auto warn = [&](const std::string& text) {
    const std::string line = context_of("work", state_->name) + text;
    if (options.warn) return options.warn(line);
    std::fprintf(stderr, "paxledger: %s\n", line.c_str());
  };
  const auto worked = client::work(*member, {options.concurrency, handle, must_stop, warn});
  if (!worked) check(client::Outcome::of(worked.error()), context_of("work", state_->name));
}

}  // namespace paxledger
