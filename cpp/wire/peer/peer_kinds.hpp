// Kinds of peer messages (docs/reference/peer-protocol.md).
#pragma once

#include <cstdint>

namespace paxledger::wire {

// Never reuse a number.
enum class PeerKind : std::uint8_t {
  heartbeat = 1,
  pre_vote = 2,
  pre_vote_reply = 3,
  prepare = 4,
  promise = 5,
  accept = 6,
  accepted = 7,
  nack = 8,
  forward = 9,
  forward_reply = 10,
  read_index_request = 11,
  read_index_reply = 12,
  read_probe = 13,
  read_probe_ack = 14,
  fetch_blocks = 15,
  blocks = 16,
  take_over = 17,
  checkpoint_wanted = 18,
  checkpoint_vote = 19,
  fetch_snapshot = 20,
  snapshot_piece = 21,
};

// The newer fields of a heartbeat follow it as a forward_reply with this id, which answers no
// request. Older programs ignore that, whereas an unknown kind or field would cost the whole
// packet.
inline constexpr std::uint64_t kHeartbeatTailId = UINT64_MAX;

}  // namespace paxledger::wire
