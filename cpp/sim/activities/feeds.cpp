// All programs publish to two topics that keep few messages, replay them, and compete for one named
// subscriber. sim/checks/bus_check.hpp has the rule `subscriber`. The other rule:
//  - replay: a reader gets exactly the messages that were published after its place, by rising
//    numbers, also if it opens a new feed at any place that it has reached. Only a deleted message
//    may be missing: in a gap, or before a reader that begins with the kept ones. After the faults
//    it catches up.
#include "client/bus/subscription.hpp"
#include "client/bus/topics.hpp"
#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

// Walks through the messages of the model that a reader must get.
class ExpectedNews {
 public:
  ExpectedNews(Program& program, std::string_view prefix, Revision place)
      : program_(program), prefix_(prefix), place_(place.value()) {}

  [[nodiscard]] Revision place() const { return Revision(place_); }
  void go_back(Revision place) { place_ = place.value(); }
  void excuse_deleted(Revision through) { excused_ = std::max(excused_, through.value()); }

  // Returns the first message that it still has to get, or 0.
  [[nodiscard]] std::uint64_t next() const {
    const auto& all = updated_bus_check(program_).news();
    for (auto each = all.upper_bound(place_); each != all.end(); ++each) {
      const auto& [number, news] = *each;
      const bool is_excused =
          number <= excused_ && !program_.world().history().messages().keeps(number);
      if (news.topic.starts_with(prefix_) && !is_excused) return number;
    }
    return 0;
  }

  void pass(Revision place) {
    if (const std::uint64_t owed = next(); owed != 0 && owed <= place.value()) {
      program_.report("replay: it has passed message " + std::to_string(owed));
    }
    place_ = std::max(place_, place.value());
  }

  void accept(const client::FeedMessage& message) {
    const std::uint64_t number = message.number.value();
    const auto& all = updated_bus_check(program_).news();
    const auto found = all.find(number);
    if (number <= place_ || found == all.end() || !message.topic.starts_with(prefix_) ||
        found->second.topic != message.topic || found->second.value != message.value) {
      program_.report("replay: message " + std::to_string(number) + " was not published after " +
                      std::to_string(place_) + " as it is delivered");
    }
    pass(Revision(number - 1));
    place_ = number;
  }

 private:
  Program& program_;
  const std::string_view prefix_;
  std::uint64_t place_;
  std::uint64_t excused_ = 0;
};

// A reader looks again only after it was woken, so a lost wake-up stalls it.
class Alarm {
 public:
  [[nodiscard]] bool has_rung() const { return *has_rung_; }
  [[nodiscard]] std::function<void()> set() {
    *has_rung_ = false;
    return [has_rung = has_rung_] { *has_rung = true; };
  }

 private:
  std::shared_ptr<bool> has_rung_ = std::make_shared<bool>(true);
};

Async<void> prepare_news(Program& program) {
  static constexpr std::string_view kTopics[] = {kArchivedTopic, kPurgedTopic};
  for (const std::string_view name : kTopics) {
    if (name == kArchivedTopic && has_default_retentions(program)) continue;
    const auto retain = [&](const auto& done) {
      client::Topic(name).retain(program.client(), {.keep = 4}, done);
    };
    const client::Outcome retained = co_await program.call(retain);
    if (!program.record("retain", retained)) co_return;
  }
  const auto create = [&](const auto& done) {
    client::create_subscriber(program.client(), {kArchivedTopic, kSubscriberName}, kv::Moment(),
                              done);
  };
  const client::Outcome created = co_await program.call(create);
  if (program.record("add subscriber", created)) program.observations().is_news_prepared = true;
}

// Returns the place for the next feed, or nothing if this one has failed.
std::optional<Revision> take_batches(Program& program, client::Feed& feed, ExpectedNews& expected) {
  for (;;) {
    const auto batch = feed.take();
    if (batch && !*batch) return expected.place();
    if (!program.record_past("replay", batch, expected.place())) {
      if (batch.error().code != ErrorCode::pruned) program.report("replay: an outage ends it");
      return std::nullopt;
    }
    if (const auto& gap = (*batch)->gap) {
      program.record_past("gap", Error{ErrorCode::pruned, "a gap"}, gap->after);
      expected.excuse_deleted(gap->through);
    }
    for (const client::FeedMessage& message : (*batch)->messages) expected.accept(message);
    expected.pass((*batch)->through);
  }
}

Async<void> rewind_archive(Program& program, std::optional<Revision> place) {
  const auto rewind = [&](const auto& done) {
    client::rewind_subscriber(program.client(), {kArchivedTopic, kSubscriberName},
                              kv::Moment{place, {}}, done);
  };
  const client::Outcome outcome = co_await program.call(rewind);
  // Without a place it reads no history, but a prune may drop the result of its write.
  if (outcome.code == ErrorCode::pruned && outcome.reason != Reason::results_lost && place) {
    program.record_past("rewind", outcome.error(), *place);
  } else {
    program.record("rewind", outcome);
  }
}

// Reads as the named subscriber.
class ArchiveReader {
 public:
  ArchiveReader(Program& program, client::Subscription& subscription)
      : program_(program), subscription_(subscription) {}

  // Takes what has arrived, and acknowledges most of it. Returns whether to continue reading.
  bool read() {
    if (program_.is_finishing()) acknowledge();
    while (alarm_.has_rung()) {
      const auto next = subscription_.take();
      if (!next) return fail(next.error());
      if (!*next) {
        subscription_.when_ready(alarm_.set());
        return true;
      }
      accept(**next);
      if (program_.is_finishing() || program_.prng().chance(2, 3)) acknowledge();
    }
    return true;
  }

 private:
  void accept(const client::Subscription::Delivery& message) {
    program_.record("subscriber", client::Outcome());
    if (std::exchange(round_, message.round) != message.round) {
      updated_bus_check(program_).delivered(message.number.value());
      expected_.emplace(program_, kArchivedTopic, Revision(message.number.value() - 1));
      unacknowledged_.clear();
    }
    expected_->accept(message);
    unacknowledged_.push_back(message.number);
  }

  void acknowledge() {
    if (unacknowledged_.empty()) return;
    for (const Revision number : unacknowledged_) {
      updated_bus_check(program_).acknowledged(number.value());
    }
    program_.record("store a place", subscription_.ack(unacknowledged_.back(), round_));
    unacknowledged_.clear();
  }

  bool fail(const Error& error) {
    if (error.code != ErrorCode::pruned) program_.report("subscriber: an outage ends it");
    // The place of a round that has delivered nothing is not known here.
    program_.record_past("subscriber", error, Revision(0));
    return false;
  }

  Program& program_;
  client::Subscription& subscription_;
  Alarm alarm_;
  std::uint64_t round_ = 0;
  std::optional<ExpectedNews> expected_;
  std::vector<Revision> unacknowledged_;
};

}  // namespace

BusCheck& updated_bus_check(Program& program) {
  BusCheck& check = program.observations().bus;
  check.follow(program.world().history());
  program.report(check.take_violation());
  return check;
}

// A batch mixes both topics, so the order of its numbers is not that of its keys.
Async<void> publish_news(Program& program) {
  Prng& prng = program.prng();
  if (!program.observations().is_news_prepared) {
    co_await prepare_news(program);
    co_return;
  }
  const client::Topic archived(kArchivedTopic);
  const client::Topic purged(kPurgedTopic);
  if (prng.chance(1, 10)) {
    const std::string value = std::to_string(program.observations().writes.next_number());
    co_await publish_large(program, archived, value);
    co_return;
  }
  const bool purges = prng.chance(1, 12);
  const auto send = [&](const auto& done) {
    if (purges) return purged.purge(program.client(), done);
    client::MessageBatch batch;
    for (std::uint64_t left = prng.between(1, 4); left > 0; --left) {
      const client::Topic& topic = prng.chance(1, 2) ? archived : purged;
      const std::string value = std::to_string(program.observations().writes.next_number());
      std::ignore = batch.add({topic.prefix(), value, prng.chance(1, 10) ? kQueueDelayMs : 0});
    }
    batch.send(program.client(), {}, done);
  };
  const client::Outcome outcome = co_await program.call(send);
  program.record(purges ? "purge news" : "publish news", outcome);
}

Async<void> replay_news(Program& program) {
  Prng& prng = program.prng();
  const bool is_prefix = prng.chance(1, 2);
  const std::string_view topic = is_prefix ? kNewsPrefix : kArchivedTopic;
  client::FeedQuery query{std::string(topic), is_prefix};
  query.skips_gaps = prng.chance(1, 2);
  if (prng.chance(3, 4)) query.since.revision = program.draw_revision();
  if (prng.chance(1, 5)) query.kept_through = client::kAllKept;

  auto feed = std::make_shared<client::Feed>(program.client(), query);
  const auto start = [&](const auto& done) { feed->start(done); };
  const client::Outcome started = co_await program.call(start);
  if (!program.record("feed", started)) co_return;
  ExpectedNews expected(program, topic, started.revision);
  const bool reads_kept = query.kept_through == client::kAllKept;
  if (reads_kept) expected.excuse_deleted(Revision(program.model().revision()));

  for (Alarm alarm; program.is_finishing() ? expected.next() != 0 : !prng.chance(1, 30);) {
    co_await program.sleep(100);
    if (!alarm.has_rung()) continue;
    const std::optional<Revision> place = take_batches(program, *feed, expected);
    if (!place) co_return;
    if (!reads_kept && !program.is_finishing() && prng.chance(1, 4)) {
      // Rewind the feed a little, often into a batch.
      const Revision back(place->value() - std::min(place->value(), prng.below(3)));
      query.since.revision = back;
      expected.go_back(back);
      feed = std::make_shared<client::Feed>(program.client(), query);
      feed->start(client::ignore_outcome);
    }
    feed->when_ready(alarm.set());
  }
}

Async<void> read_as_subscriber(Program& program) {
  Prng& prng = program.prng();
  if (!program.observations().is_news_prepared) co_return;
  if (!program.is_finishing() && prng.chance(1, 4)) {
    const std::uint64_t place = updated_bus_check(program).place();
    const std::optional<Revision> earlier(place - std::min(place, prng.below(30)));
    co_await rewind_archive(program, earlier);
    co_return;
  }

  const bool is_long = program.is_finishing() && has_tiny_window(program);
  const client::SubscriptionQuery query{.topic = std::string(kArchivedTopic),
                                        .subscriber = std::string(kSubscriberName),
                                        .ttl_ms = is_long ? kLongLeaseMs : prng.between(300, 900)};
  const auto subscription = *client::Subscription::open(program.client(), query);
  const auto start = [&](const auto& done) { subscription->start(done); };
  const client::Outcome started = co_await program.call(start);
  if (!program.record("subscribe", started)) co_return;

  ArchiveReader reader(program, *subscription);
  bool goes_on = true;
  while (goes_on && (program.is_finishing() ? !updated_bus_check(program).has_subscriber_caught_up()
                                            : !prng.chance(1, 30))) {
    goes_on = reader.read();
    co_await program.sleep(50);
    if (program.is_finishing() && query.ttl_ms < kLongLeaseMs && has_tiny_window(program)) break;
  }
  const auto close = [&](const auto& done) { subscription->close(done); };
  const client::Outcome closed = co_await program.call(close);
  program.record("close a subscriber", closed);
  // The pruning has overtaken it, so it gives up what it has missed.
  if (!goes_on) co_await rewind_archive(program, std::nullopt);
}

Async<void> catch_up_as_subscriber(Program& program) {
  while (program.observations().is_news_prepared &&
         !updated_bus_check(program).has_subscriber_caught_up()) {
    co_await read_as_subscriber(program);
    co_await program.think();
  }
}

}  // namespace paxledger::sim
