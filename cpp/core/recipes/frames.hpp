// Stores a message of several frames, as ZeroMQ has them, in one value.
//
//   value := frame                     one frame that does not begin with 0xC1
//          | 0xC1 msgpack-array(bin)   1 to 1,000 frames
//
// Neither msgpack nor UTF-8 uses the byte 0xC1. So text, JSON and msgpack are stored as they are.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::recipes {

inline constexpr std::size_t kFramesMax = 1000;

// Returns the number of bytes that append_frames() adds, so that callers can check it first.
[[nodiscard]] std::size_t encoded_size(std::span<const std::string_view> frames);
// Precondition: there are 1 to kFramesMax frames, each below 4 GiB.
void append_frames(std::string& value, std::span<const std::string_view> frames);
// Replaces the content of `frames` by views into the value. A value that does not parse is one
// frame.
void decode_frames(std::string_view value, std::vector<std::string_view>& frames);

}  // namespace paxledger::recipes
