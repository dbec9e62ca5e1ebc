// The C++ client, for Python.
#pragma once

#include <pybind11/pybind11.h>
#include <pybind11/typing.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/proofs/verifier.hpp"
#include "client/transport/client.hpp"
#include "completion.hpp"
#include "waiting.hpp"

namespace paxledger::bindings {

// Threads: any, each with the GIL.
//
// Fork: a child process has the object, but not the thread that does its I/O. Every call is refused
// there with ForkedError, and the destructor leaves alone what only that thread could end.
class ClientBinding {
 public:
  // Throws ValueError for bad options, OSError where the system refuses sockets.
  ClientBinding(client::Options options, std::optional<ledger::ClusterKeys> keys,
                const std::filesystem::path& trust_file);
  ClientBinding(const ClientBinding&) = delete;
  ClientBinding& operator=(const ClientBinding&) = delete;
  ~ClientBinding();

  // What a call is started with besides its own arguments. Seconds below zero: the client's own
  // timeout. An endpoint below zero: any.
  struct Call {
    double timeout_s = -1;
    int endpoint = -1;
    std::shared_ptr<CompletionQueue> queue;  // null: the answer is an Operation to wait for

    [[nodiscard]] client::CallOptions options() const;
  };

  // Each returns a token of the queue, or an Operation.
  using Started = pybind11::typing::Union<Operation, int>;
  Started execute(const kv::Operation& command, const Call& call);
  Started put(const kv::Put& command, const Call& call);
  Started get(std::string_view key, kv::Consistency mode, const Call& call);
  // If only the receipt fails, the outcome is ok and has a message.
  Started put_with_receipt(const kv::Operation& command, const std::filesystem::path& file,
                           const Call& call);
  Started get_verified(std::string_view key, const Call& call);
  Started scan(client::Query query, bool verify, const Call& call);
  Started member_keys(const Call& call);
  // With `fresh`, from a node that has all acknowledged writes; else the message says why not.
  Started chain(std::uint64_t first, bool fresh, const Call& call);
  Started admin(std::string_view action, std::string_view argument, const Call& call);

  // The text of the keys and the newest signed checkpoint; empty where there are none yet.
  [[nodiscard]] std::pair<pybind11::str, pybind11::str> trust() const;

  // Throws ClosedError or ForkedError.
  void check_usable() const;

  // Ends calls under way, as client::Client::close(). Idempotent; nothing in a forked child. What
  // the handler of a signal raises ends the wait for the session, and is thrown.
  void close();
  // As client::Client::begin_close(): from here on it is closed. close() waits for the end. To
  // abandon the session ends a close() that another thread waits in.
  void begin_close(bool abandon_session);
  [[nodiscard]] bool is_closed() const { return client_ == nullptr; }
  [[nodiscard]] bool is_forked() const { return generation_ != fork_generation; }

  // Starts a call: `start(options, done)` with where its completion goes. Within `start`, client()
  // may be used.
  template <class Start>
  Started begin(const Call& call, Start start) {
    check_usable();
    return start_call(call, std::move(start));
  }
  // The same for what needs no open client.
  template <class Start>
  static Started start_call(const Call& call, Start start);
  [[nodiscard]] client::Client& client() const { return *client_; }
  [[nodiscard]] const std::shared_ptr<client::Verifier>& verifier() const { return verifier_; }

 private:
  const unsigned generation_ = fork_generation;
  const pid_t owner_;                       // for messages
  std::unique_ptr<client::Client> client_;  // null after begin_close()
  std::shared_ptr<client::Verifier> verifier_;
  // Between begin_close() and the end of close(). Shared with the thread that waits, so that
  // another one can abandon the session meanwhile.
  std::shared_ptr<client::Client> closing_;
  std::chrono::steady_clock::time_point closing_since_;
};

template <class Start>
ClientBinding::Started ClientBinding::start_call(const Call& call, Start start) {
  const client::CallOptions options = call.options();
  if (call.queue) {
    const std::uint64_t token = call.queue->next_token();
    start(options, [queue = call.queue, token](auto result) {
      queue->push(token, Completion(std::move(result)));
    });
    return Started(pybind11::int_(token));
  }
  auto operation = std::make_shared<Operation>();
  start(options, [operation](auto result) { operation->complete(Completion(std::move(result))); });
  return Started(pybind11::cast(operation));
}

using Queue = std::optional<std::shared_ptr<CompletionQueue>>;
[[nodiscard]] ClientBinding::Call call_of(double timeout_s, int endpoint, const Queue& queue);
// From a number of the enumeration, which itself would be read by Python code at each call.
[[nodiscard]] kv::Consistency mode_of(int number);

using ClientClass = pybind11::class_<ClientBinding, std::shared_ptr<ClientBinding>>;
void define_many_keys(ClientClass& client);
void define_coordination(pybind11::module_& module, ClientClass& client);
void define_client(pybind11::module_& module);

}  // namespace paxledger::bindings
