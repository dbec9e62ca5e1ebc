// Joins the outcomes of several requests: the first error, and the sum of the counts.
#pragma once

#include "client/transport/client.hpp"

namespace paxledger::client {

class JoinedOutcome {
 public:
  explicit JoinedOutcome(Client::Callback done)
      : state_(std::make_shared<State>(State{std::move(done)})) {}

  // Returns the callback for one request. Call each once, under the same lock. The last call ends
  // the whole, so keep one part back until all others are made.
  [[nodiscard]] Client::Callback part() const {
    ++state_->left;
    return [state = state_](const Outcome& outcome) {
      const std::uint64_t count = state->outcome.count + outcome.count;
      if (state->outcome.ok() && (!outcome.ok() || outcome.revision != Revision(0)))
        state->outcome = outcome;
      state->outcome.count = count;
      if (--state->left == 0) state->done(state->outcome);
    };
  }

 private:
  struct State {
    Client::Callback done;
    std::size_t left = 0;
    Outcome outcome;
  };
  std::shared_ptr<State> state_;
};

}  // namespace paxledger::client
