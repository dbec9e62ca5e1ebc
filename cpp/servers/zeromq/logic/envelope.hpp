// The envelope of a request: the frames that return unchanged with its reply.
#pragma once

#include "servers/zeromq/zmtp/protocol.hpp"

namespace paxledger::zeromq {

// Returns the number of frames up to and including the first empty one. A DEALER may have no such
// frame. A whole message keeps its last frame as the body, even if that is empty.
[[nodiscard]] inline std::size_t envelope_size(zmtp::Frames frames, bool is_whole) {
  for (std::size_t i = 0; i + (is_whole ? 1 : 0) < frames.size(); ++i) {
    if (frames[i].empty()) return i + 1;
  }
  return 0;
}

}  // namespace paxledger::zeromq
