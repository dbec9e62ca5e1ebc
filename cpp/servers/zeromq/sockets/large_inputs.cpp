#include "servers/zeromq/sockets/large_inputs.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "servers/zeromq/sockets/connection.hpp"

namespace paxledger::zeromq {
namespace {

// The input of these is receipts, which free memory.
bool only_reads(zmtp::SocketType type) {
  using zmtp::SocketType;
  return type == SocketType::sub || type == SocketType::xsub || type == SocketType::pull;
}

}  // namespace

void LargeInputs::update(Connection& connection) {
  set(connection, connection.input_bytes());
}

void LargeInputs::set(Connection& connection, std::size_t bytes) {
  if (bytes == 0 && inputs_.empty()) return;
  const bool was_short = shared_bytes() >= kSharedBytes;
  const std::size_t before = std::exchange(inputs_[&connection], Input{bytes}).bytes;
  if (turn_ == &connection) has_turn_moved_ = true;
  if (bytes == 0) inputs_.erase(&connection);
  input_bytes_ = input_bytes_ - before + bytes;

  const bool has_had_turn = turn_ == &connection && (bytes < before || bytes == 0);
  if (has_had_turn) turn_ = nullptr;
  if (input_bytes_ >= kSharedBytes && turn_ == nullptr) pass_turn();
  if (!was_short || shared_bytes() >= kSharedBytes) return;
  for (const auto& [other, input] : inputs_) other->resume();
}

std::size_t LargeInputs::shared_bytes() const {
  return input_bytes_ - (turn_ != nullptr ? inputs_.at(turn_).bytes : 0);
}

// Those that have idled come last. When only they are left, a new round begins.
void LargeInputs::pass_turn() {
  const auto rank = [](const auto& each) {
    return std::tuple(!each.first->has_stalled(), !each.second.has_idled, each.second.bytes);
  };
  const auto next = std::ranges::max_element(inputs_, {}, rank);
  turn_ = next->first;
  has_turn_moved_ = true;
  if (next->second.has_idled) {
    for (auto& [connection, input] : inputs_) input.has_idled = false;
  }
  turn_->resume();
}

void LargeInputs::tick(std::size_t role_bytes) {
  role_bytes_ = role_bytes;
  if (turn_ == nullptr || std::exchange(has_turn_moved_, false)) return;
  if (input_bytes_ >= kBytesMax) {
    close_one_silent();
    // A further turn would take further memory.
    if (!turn_->has_stalled()) return;
  }
  inputs_.at(turn_).has_idled = true;
  pass_turn();
  has_turn_moved_ = false;
}

// A connection that waits for its turn does not count as stalled.
void LargeInputs::close_one_silent() {
  const auto is_silent = [](const auto& each) {
    const Role* const role = each.first->role();
    return each.second.bytes > kLargeBytes && each.first->has_stalled() &&
           (role == nullptr || role->accepts_input());
  };
  const auto silent = std::ranges::find_if(inputs_, is_silent);
  if (silent == inputs_.end()) return;
  silent->first->refuse(PeerRefusal::too_many_connections,
                        "unfinished messages take 192 MiB, and this program has stopped sending in "
                        "the middle of one");
}

bool LargeInputs::may_read(const Connection& connection) const {
  const Role* const role = connection.role();
  if (role_bytes_ >= kSharedBytes && role != nullptr && role->held_bytes() > kLargeBytes)
    return false;
  if (shared_bytes() < kSharedBytes || &connection == turn_) return true;
  if (connection.input_bytes() > kLargeBytes) return false;
  return input_bytes_ < kBytesMax || only_reads(connection.peer().type);
}

}  // namespace paxledger::zeromq
