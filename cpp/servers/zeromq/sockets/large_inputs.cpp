#include "servers/zeromq/sockets/large_inputs.hpp"

#include <algorithm>

#include "servers/zeromq/sockets/connection.hpp"

namespace paxledger::zeromq {

void LargeInputs::update(Connection& connection) {
  if (connection.input_bytes() <= kLargeBytes) return remove(connection);
  if (std::ranges::count(connections_, &connection) == 0) connections_.push_back(&connection);
}

void LargeInputs::remove(const Connection& connection) {
  if (std::erase(connections_, &connection) == 0) return;
  for (Connection* const other : connections_) other->resume();
}

bool LargeInputs::may_read(const Connection& connection) const {
  if (connection.input_bytes() <= kLargeBytes) return true;
  std::size_t bytes = 0;
  bool is_furthest = true;
  for (const Connection* const other : connections_) {
    bytes += other->input_bytes();
    if (other->input_bytes() > connection.input_bytes() && !other->has_stalled())
      is_furthest = false;
  }
  return is_furthest || bytes < kSharedBytes;
}

}  // namespace paxledger::zeromq
