// Turns the frames of a request or a reply into the value that stores them.
#pragma once

#include "core/kv/topics/large_messages.hpp"
#include "servers/zeromq/logic/envelope.hpp"
#include "servers/zeromq/senders/sender.hpp"

namespace paxledger::zeromq {

// As value_of(), and with `is_verbatim` in that form of logic/envelope.hpp.
[[nodiscard]] inline std::optional<std::string_view> stored_value(zmtp::Event event,
                                                                  zmtp::Frames frames,
                                                                  bool is_verbatim, Tally& tally,
                                                                  std::string& buffer) {
  const std::size_t overhead = is_verbatim ? verbatim_overhead(frames.size()) : 0;
  const auto value = value_of(event, frames, kv::kMessageBytesMax - overhead, tally, buffer);
  if (!value || !is_verbatim) return value;
  const std::size_t bytes = value->size() + overhead;
  buffer.clear();
  buffer.reserve(bytes);
  append_verbatim(buffer, frames);
  return buffer;
}

}  // namespace paxledger::zeromq
