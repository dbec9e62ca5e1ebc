#include "client/transport/blocking_call.hpp"

#include <utility>

#include "client/transport/socket_driver.hpp"

namespace paxledger::client {
namespace {

thread_local BlockingCall* starting_call = nullptr;

}  // namespace

BlockingCall::BlockingCall() {
  starting_call = this;
}

BlockingCall::~BlockingCall() {
  starting_call = nullptr;
  if (borrowed_ != nullptr) borrowed_->give_back(Clock::now());
}

void BlockingCall::serve_until(const std::function<bool()>& has_ended) {
  starting_call = nullptr;
  if (borrowed_ == nullptr) return;
  const Clock::time_point next_turn = borrowed_->serve(has_ended, Clock::now() + kServeTimeMax);
  std::exchange(borrowed_, nullptr)->give_back(next_turn);
}

bool BlockingCall::is_starting() {
  return starting_call != nullptr;
}

void BlockingCall::lend(SocketDriver& driver) {
  std::exchange(starting_call, nullptr)->borrowed_ = &driver;
}

}  // namespace paxledger::client
