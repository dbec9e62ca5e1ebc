#include "client/transport/async_calls.hpp"

#include "client/transport/background.hpp"

namespace paxledger::client {

template <class Value, class Send>
Pending<Value> AsyncCalls::make_pending(Send send) const {
  return Pending<Value>([this, send](std::function<void(Value)> done) {
    if (client_ != nullptr) {
      send(*client_, std::move(done));
    } else if (Client* const client = background_->client()) {
      send(*client, background_->locked(std::move(done)));
    } else if constexpr (std::is_same_v<Value, Outcome>) {
      done(Outcome::of(client_was_closed()));
    } else {
      done(client_was_closed());
    }
  });
}

Pending<Outcome> AsyncCalls::execute(const kv::Operation& operation,
                                     const CallOptions& call) const {
  return make_pending<Outcome>([&](Client& client, Client::Callback done) {
    client.execute(operation, call, std::move(done));
  });
}

Pending<Outcome> AsyncCalls::commit(const std::string& transaction, const CallOptions& call) const {
  return make_pending<Outcome>([&](Client& client, Client::Callback done) {
    client.commit(transaction, call, std::move(done));
  });
}

Pending<Outcome> AsyncCalls::view(const wire::ViewRequest& request, const CallOptions& call) const {
  return make_pending<Outcome>(
      [&](Client& client, Client::Callback done) { client.view(request, call, std::move(done)); });
}

Pending<Outcome> AsyncCalls::prove(const wire::ProveRequest& request,
                                   const CallOptions& call) const {
  return make_pending<Outcome>(
      [&](Client& client, Client::Callback done) { client.prove(request, call, std::move(done)); });
}

Pending<Result<wire::HistoryReply>> AsyncCalls::history(const kv::PastQuery& query,
                                                        const CallOptions& call) const {
  return make_pending<Result<wire::HistoryReply>>(
      [&](Client& client, Done<wire::HistoryReply> done) {
        client.history(query, call, std::move(done));
      });
}

Pending<Result<kv::DiffPage>> AsyncCalls::diff(const kv::DiffQuery& query,
                                               const CallOptions& call) const {
  return make_pending<Result<kv::DiffPage>>(
      [&](Client& client, Done<kv::DiffPage> done) { client.diff(query, call, std::move(done)); });
}

Pending<Result<wire::ChangesReply>> AsyncCalls::changes(const kv::ChangeQuery& query, Duration wait,
                                                        const CallOptions& call) const {
  return make_pending<Result<wire::ChangesReply>>(
      [&, wait](Client& client, Done<wire::ChangesReply> done) {
        client.changes(query, wait, call, std::move(done));
      });
}

Pending<Result<wire::ChangesReply>> AsyncCalls::turn(const std::string& group, Revision seen,
                                                     Duration wait, const CallOptions& call) const {
  return make_pending<Result<wire::ChangesReply>>(
      [&, seen, wait](Client& client, Done<wire::ChangesReply> done) {
        client.turn(group, seen, wait, call, std::move(done));
      });
}

Pending<Outcome> AsyncCalls::messages(const kv::MessageQuery& query, Duration wait,
                                      const CallOptions& call) const {
  return make_pending<Outcome>([&, wait](Client& client, Client::Callback done) {
    client.messages(query, wait, call, std::move(done));
  });
}

Pending<Result<kv::TopicPage>> AsyncCalls::topics(const kv::TopicQuery& query,
                                                  const CallOptions& call) const {
  return make_pending<Result<kv::TopicPage>>([&](Client& client, Done<kv::TopicPage> done) {
    client.topics(query, call, std::move(done));
  });
}

Pending<Result<kv::LeasePage>> AsyncCalls::leases(const kv::LeaseQuery& query,
                                                  const CallOptions& call) const {
  return make_pending<Result<kv::LeasePage>>([&](Client& client, Done<kv::LeasePage> done) {
    client.leases(query, call, std::move(done));
  });
}

Pending<bool> AsyncCalls::sleep(Duration delay) const {
  Background* const background = client_ != nullptr ? client_->background().get() : background_;
  return Pending<bool>([background, delay](const std::function<void(bool)>& done) {
    const auto held = background->lock();
    if (background->client() == nullptr) return done(false);
    background->after(delay, [done] { done(true); });
  });
}

Pending<bool> switch_to_file_thread(Client& client) {
  return Pending<bool>([&client](const std::function<void(bool)>& done) {
    client.on_file_thread([done] { done(true); });
  });
}

}  // namespace paxledger::client
