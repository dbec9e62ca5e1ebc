// Turns a call of the client into a method that starts it.
#pragma once

#include "completion.hpp"

namespace paxledger::bindings {

// The callback of every call. It passes the outcome to a queue, or to a waiting thread.
struct Done {
  std::shared_ptr<CompletionQueue> queue;
  std::uint64_t token = 0;
  std::shared_ptr<Operation> operation;  // set only if there is no queue

  void operator()(Completion end = client::Outcome()) const {
    if (queue) {
      queue->push(token, std::move(end));
    } else {
      operation->complete(std::move(end));
    }
  }
};

struct Call : client::CallOptions {
  Done done;
};

// For both arguments, -1 selects the client's default.
[[nodiscard]] inline client::CallOptions options_of(double timeout_s, int endpoint = -1) {
  client::CallOptions call;
  if (timeout_s != -1) call.deadline = pybind11::float_(timeout_s).cast<Duration>();
  if (endpoint >= 0) call.endpoint = static_cast<std::size_t>(endpoint);
  return call;
}

// The method takes the arguments of `start`, and then (queue, timeout, endpoint, blocks). It
// returns a token of the queue; without one, an Operation to wait for. With `blocks`, the caller is
// about to wait, so its thread does the I/O (client/transport/blocking_call.hpp).
template <class Class, class Self, class... Arguments, class... Names>
void define_call(Class& type, const char* name, void (*start)(Self&, const Call&, Arguments...),
                 Names... names) {
  using How = std::tuple<std::optional<std::shared_ptr<CompletionQueue>>, double, int, bool>;
  const auto method = [start](Self& self, Arguments... arguments, const How& how) {
    const auto& [queue, timeout_s, endpoint, blocks] = how;
    enter();
    Call call{options_of(timeout_s, endpoint), {}};
    call.done = queue ? Done{*queue, (*queue)->next_token()}
                      : Done{.operation = std::make_shared<Operation>()};
    std::optional<client::BlockingCall> blocking;
    if (blocks && !queue) blocking.emplace();
    start(self, call, arguments...);
    if (blocking) call.done.operation->serve(*blocking);
    return queue ? pybind11::cast(call.done.token) : pybind11::cast(call.done.operation);
  };
  type.def(name, method, pybind11::arg(names)..., pybind11::arg("how"));
}

}  // namespace paxledger::bindings
