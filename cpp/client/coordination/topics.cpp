#include "client/coordination/topics.hpp"

#include "client/coordination/overview.hpp"

namespace paxledger::client {

void Topic::publish(Client& client, std::string_view value, const CallOptions& call,
                    Client::Callback done) const {
  auto publisher = std::make_unique<recipes::Publisher>(keys_, std::string(value), known_);
  std::make_shared<Hold>(client)->run(std::move(publisher), {}, call, std::move(done));
}

void Topic::retain(Client& client, const recipes::Retention& retention,
                   Client::Callback done) const {
  auto publisher = std::make_unique<recipes::Publisher>(keys_, retention);
  std::make_shared<Hold>(client)->run(std::move(publisher), {}, {}, std::move(done));
}

WatchQuery Topic::messages(bool skips_old) const {
  const auto filter = [](Changes& changes) {
    for (Change& change : changes) change.entry.revision = recipes::number_in(change.entry.key);
    std::erase_if(changes, [](const Change& change) {
      return change.deleted || change.entry.revision == Revision(0);
    });
  };
  return {.range = keys_.messages(), .initial = !skips_old, .filter = filter};
}

Member::Member(Client& client, std::string_view topic, std::string_view group, std::uint64_t ttl_ms,
               bool skips_old)
    : background_(client.background()),
      recipe_(std::make_shared<recipes::Member>(
          recipes::Member{{recipes::Topic(topic), group}, own_name(), ttl_ms, skips_old})) {}

void Member::take(Hold& hold, bool only_joins, std::optional<Duration> patience,
                  const Client::Callback& done) {
  const auto held = background_->lock();
  if (is_closed_) {
    return done(
        Outcome::of({ErrorCode::shutting_down, "the subscription is closed", Reason::closed}));
  }
  std::erase_if(holds_, [](const auto& each) { return each->ending().has_value(); });
  holds_.push_back(hold.shared_from_this());
  hold.run(std::make_unique<recipes::Consumer>(recipe_, only_joins), patience, {}, done);
}

void Member::close(const Client::Callback& done) {
  const auto held = background_->lock();
  is_closed_ = true;
  const auto left = std::make_shared<std::atomic<std::size_t>>(holds_.size() + 1);
  const auto released = [left, done](const Outcome&) {
    if (--*left == 0) done({});
  };
  for (const auto& hold : std::exchange(holds_, {})) hold->release(released);
  released({});
}

Attempt::Part acknowledgement_of(Hold& message) {
  const recipes::Claim claim = message.claim();
  kv::TransactionWriter writer;
  recipes::add_acknowledgement(writer, claim);
  return {guard_of(claim), writer.encode(),
          [hold = message.shared_from_this()] { hold->forget(); }};
}

void acknowledge(Client& client, Hold& message, const Client::Callback& done) {
  const Attempt::Part part = acknowledgement_of(message);
  commit(client, part.transaction, {{part.guard}}, {}, [part, done](const ReceiptOutcome& end) {
    if (end.put.ok()) part.committed();
    done(end.put);
  });
}

}  // namespace paxledger::client
