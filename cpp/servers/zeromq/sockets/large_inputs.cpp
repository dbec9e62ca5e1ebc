#include "servers/zeromq/sockets/large_inputs.hpp"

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
  const std::size_t before = std::exchange(inputs_[&connection], bytes);
  if (bytes == 0) inputs_.erase(&connection);
  input_bytes_ = input_bytes_ - before + bytes;

  const bool has_had_turn = turn_ == &connection && (bytes < before || bytes == 0);
  if (has_had_turn) turn_ = nullptr;
  if (input_bytes_ >= kSharedBytes && turn_ == nullptr) pass_turn();
  if (!was_short || shared_bytes() >= kSharedBytes) return;
  for (const auto& [other, held] : inputs_) other->resume();
}

std::size_t LargeInputs::shared_bytes() const {
  return input_bytes_ - (turn_ != nullptr ? inputs_.at(turn_) : 0);
}

void LargeInputs::pass_turn() {
  turn_ = nullptr;
  std::size_t most = 0;
  for (const auto& [connection, bytes] : inputs_) {
    if (bytes <= most || connection->has_stalled()) continue;
    turn_ = connection;
    most = bytes;
  }
  if (turn_ != nullptr) turn_->resume();
}

void LargeInputs::tick(std::size_t role_bytes) {
  role_bytes_ = role_bytes;
  if (input_bytes_ < kSharedBytes || (turn_ != nullptr && !turn_->has_stalled())) return;
  // A paused connection does not count as stalled, so every silent one has had its chance.
  for (const auto& [connection, bytes] : inputs_) {
    const Role* const role = connection->role();
    if (input_bytes_ < kBytesMax || bytes <= kLargeBytes) continue;
    if (!connection->has_stalled() || (role != nullptr && !role->accepts_input())) continue;
    connection->refuse(PeerRefusal::too_many_connections,
                       "unfinished messages take 192 MiB, and this program has stopped sending in "
                       "the middle of one");
    break;
  }
  pass_turn();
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
