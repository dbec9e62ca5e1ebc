// The calls of a Client, in the form that a coroutine awaits (base/async.hpp).
#pragma once

#include "client/transport/client.hpp"
#include "client/transport/pending.hpp"

namespace paxledger::client {

// The results refer to the arguments and to this object, so await them in the same statement.
class AsyncCalls {
 public:
  // After a request, the coroutine continues on the I/O thread.
  explicit AsyncCalls(Client& client) : client_(&client) {}
  // For a coroutine that runs under the lock of the background, and may outlive the
  // client. It continues under that lock. Once the client closes, new requests fail at once with
  // client_was_closed().
  explicit AsyncCalls(Background& background) : background_(&background) {}

  // Client documents these requests.
  Pending<Outcome> execute(const kv::Operation& operation, const CallOptions& call) const;
  Pending<Outcome> commit(const std::string& transaction, const CallOptions& call) const;
  Pending<Outcome> view(const wire::ViewRequest& request, const CallOptions& call) const;
  Pending<Outcome> prove(const wire::ProveRequest& request, const CallOptions& call) const;
  Pending<Result<wire::HistoryReply>> history(const kv::PastQuery& query,
                                              const CallOptions& call) const;
  Pending<Result<kv::DiffPage>> diff(const kv::DiffQuery& query, const CallOptions& call) const;
  Pending<Result<wire::ChangesReply>> changes(const kv::ChangeQuery& query, Duration wait,
                                              const CallOptions& call) const;
  Pending<Result<wire::ChangesReply>> turn(const std::string& group, Revision seen, Duration wait,
                                           const CallOptions& call) const;
  Pending<Outcome> messages(const kv::MessageQuery& query, Duration wait,
                            const CallOptions& call) const;
  Pending<Result<kv::TopicPage>> topics(const kv::TopicQuery& query, const CallOptions& call) const;
  Pending<Result<kv::LeasePage>> leases(const kv::LeaseQuery& query, const CallOptions& call) const;

  // Continues under the lock of the background: after the delay, or when the client closes.
  // Gives false, without waiting, if the client had closed before.
  Pending<bool> sleep(Duration delay) const;

 private:
  template <class Value, class Send>
  Pending<Value> make_pending(Send send) const;

  // Exactly one of these is set.
  Client* client_ = nullptr;
  Background* background_ = nullptr;
};

// Continues on the client's file thread, where the coroutine may use files or compute for long.
// The value is always true.
Pending<bool> switch_to_file_thread(Client& client);

}  // namespace paxledger::client
