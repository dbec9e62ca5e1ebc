// The C++ client, for Python.
#pragma once

#include <pybind11/pybind11.h>
#include <pybind11/typing.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "calls.hpp"
#include "client/proofs/verifier.hpp"
#include "client/transport/client.hpp"
#include "waiting.hpp"

namespace paxledger::bindings {

// Threads: any, each with the GIL.
//
// Fork: a child process has the object, but not the thread that does its I/O. Its first call
// connects again, and what only that thread could end is left alone.
class ClientBinding {
 public:
  // Throws ValueError for bad options, OSError where the system refuses sockets.
  ClientBinding(client::Options options, std::optional<ledger::ClusterKeys> keys,
                const std::filesystem::path& trust_file);
  ClientBinding(const ClientBinding&) = delete;
  ClientBinding& operator=(const ClientBinding&) = delete;
  ~ClientBinding();

  // Returns client::fork_generation(). Throws ClosedError.
  unsigned check_usable();

  // Ends calls under way, as client::Client::close(). Idempotent. What
  // the handler of a signal raises ends the wait for the session, and is thrown.
  void close();
  // As client::Client::begin_close(): from here on it is closed. close() waits for the end. To
  // abandon the session ends a close() that another thread waits in.
  void begin_close(bool abandon_session);
  [[nodiscard]] bool is_closed() const { return client_ == nullptr; }
  // Returns a token that is stopped when the client begins to close.
  [[nodiscard]] std::stop_token close_token() const { return close_source_.get_token(); }
  [[nodiscard]] bool is_forked() const { return generation_ != client::fork_generation(); }

  // Both check that it is usable.
  [[nodiscard]] client::Client& client() { return check_usable(), *client_; }
  [[nodiscard]] std::shared_ptr<client::Verifier> verifier_if(bool wanted) {
    return check_usable(), wanted ? verifier_ : nullptr;
  }
  // Also once it is closed.
  [[nodiscard]] const client::Verifier& verifier() {
    if (is_forked()) check_usable();
    return *verifier_;
  }

 private:
  unsigned generation_ = client::fork_generation();
  std::unique_ptr<client::Client> client_;  // null after begin_close()
  std::shared_ptr<client::Verifier> verifier_;
  // Between begin_close() and the end of close(). Shared with the thread that waits, so that
  // another one can abandon the session meanwhile.
  std::shared_ptr<client::Client> closing_;
  std::chrono::steady_clock::time_point closing_since_;
  std::stop_source close_source_;
};

using Key = const pybind11::bytes&;
using Value = const pybind11::bytes&;
using ClientClass = pybind11::class_<ClientBinding, std::shared_ptr<ClientBinding>>;
void define_keys(pybind11::module_& module, ClientClass& client);
void define_history(pybind11::module_& module, ClientClass& client);
void define_coordination(pybind11::module_& module, ClientClass& client);
void define_topics(pybind11::module_& module, ClientClass& client,
                   pybind11::class_<Handle<client::Hold>>& hold);
void define_bus(pybind11::module_& module, ClientClass& client);
// Throws TypeError.
[[nodiscard]] std::shared_ptr<client::Message> message_of(const Handle<client::Hold>& hold);
void define_client(pybind11::module_& module);

}  // namespace paxledger::bindings
