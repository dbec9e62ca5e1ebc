// What a call of the C++ client came to, on its way to Python.
//
// The client's I/O thread never touches Python: it leaves C++ values here, and a Python thread,
// which holds the GIL, fetches them.
#pragma once

#include <pybind11/pybind11.h>
#include <pybind11/typing.h>

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"
#include "casters.hpp"
#include "client/bus/holdings.hpp"
#include "client/bus/subscribers.hpp"
#include "client/history/diff.hpp"
#include "client/history/history.hpp"
#include "client/history/undo.hpp"
#include "client/history/verified_diff.hpp"
#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "client/proofs/receipt.hpp"
#include "client/transport/client.hpp"
#include "client/transport/own_process.hpp"
#include "waiting.hpp"

namespace paxledger::bindings {

// An object of the client that Python refers to. In a fork it raises ForkedError.
void refuse_in_fork();
template <class Object>
using Handle = client::OwnProcess<Object, refuse_in_fork>;

struct ChainPage {
  Result<wire::ChainReply> page;
};
struct PlannedUndo {
  std::shared_ptr<const client::Undo> undo;
};
// A revision alone is a put that succeeded, or a moment.
using Completion =
    std::variant<Revision, client::Outcome, Result<client::Scanned>, ChainPage,
                 Result<client::Entries>, Result<client::History::Page>, client::ReceiptOutcome,
                 Result<kv::LeasePage>, Result<client::Diff::Page>, Result<client::VerifiedDiff>,
                 Result<std::shared_ptr<const client::Undo>>, Result<kv::TopicPage>,
                 Result<client::DelayedPage>, Result<client::DeadPage>,
                 Result<std::vector<client::SubscriberStatus>>>;

// A revision, or the fields of `Outcome` in python/paxledger/transport/calls.py. Needs the GIL.
using PythonOutcome = pybind11::object;
[[nodiscard]] PythonOutcome to_python(const Completion& completion);

// (key, value, revision, created, version, lease)
[[nodiscard]] pybind11::tuple fields_of(const kv::Entry& entry);

// Each is (value before, change), with the change as in a page of the history.
using PythonRows = pybind11::typing::List<pybind11::object>;
[[nodiscard]] PythonRows rows_of(const client::Diff::Page& page);

// One call that Python waits for. Shared by the Python object and the I/O thread's callback.
//
// In a fork of the process that made it, it never ends, and its mutex may be locked for ever: all
// methods raise ForkedError there, and the destructor touches nothing that a thread may have used.
class Operation {
 public:
  Operation() = default;
  Operation(const Operation&) = delete;
  Operation& operator=(const Operation&) = delete;
  ~Operation();

  void complete(Completion completion);  // by the I/O thread, or by who starts the call

  // These two need the GIL, and give it up while they wait. The result is None if the time is up.
  void serve(client::BlockingCall& call) const;
  [[nodiscard]] PythonOutcome result(std::optional<Duration> timeout);

 private:
  [[nodiscard]] bool has_ended() const;
  [[nodiscard]] bool is_forked() const { return generation_ != client::fork_generation(); }

  const unsigned generation_ = client::fork_generation();
  mutable std::mutex mutex_;
  std::optional<Completion> completion_;  // under mutex_; written once
  // On the heap, so that it can be given up in a fork, where the end
  // of a condition variable would wait for threads that do not exist.
  std::unique_ptr<std::condition_variable> changed_ = std::make_unique<std::condition_variable>();
};

// Completions of many calls, for an event loop: fileno() becomes readable when there are some.
//
// Invariant: the descriptor is readable if and only if the queue is not empty (but for the moment
// between a change of one and of the other).
class CompletionQueue {
 public:
  // Throws std::system_error.
  CompletionQueue();
  CompletionQueue(const CompletionQueue&) = delete;
  CompletionQueue& operator=(const CompletionQueue&) = delete;

  [[nodiscard]] int fileno() const { return descriptor_.get(); }
  // With the GIL.
  [[nodiscard]] std::uint64_t next_token() {
    if (generation_ != client::fork_generation()) refuse_in_fork();
    return ++last_token_;
  }

  void push(std::uint64_t token, Completion completion);
  // With the GIL: everything that is there, as [(token, outcome)…].
  using Drained = pybind11::typing::List<pybind11::typing::Tuple<int, PythonOutcome>>;
  [[nodiscard]] Drained drain();

 private:
  const unsigned generation_ = client::fork_generation();
  const os::Descriptor descriptor_;  // an eventfd
  std::uint64_t last_token_ = 0;
  std::mutex mutex_;
  std::deque<std::pair<std::uint64_t, Completion>> completed_;  // under mutex_
};

void define_completions(pybind11::module_& module);

}  // namespace paxledger::bindings
