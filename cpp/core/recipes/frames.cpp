#include "core/recipes/frames.hpp"

#include <cstdint>
#include <optional>

#include "base/result.hpp"

namespace paxledger::recipes {
namespace {

constexpr char kFramesMark = '\xc1';
// The type bytes of msgpack. Each but the first is followed by a big-endian length.
constexpr unsigned kFixArray = 0x90;  // plus a length below 16
constexpr unsigned kArray16 = 0xdc;
constexpr unsigned kArray32 = 0xdd;
constexpr unsigned kBin8 = 0xc4;  // The next two types have lengths of 2 and 4 bytes.

bool is_stored_as_it_is(std::span<const std::string_view> frames) {
  return frames.size() == 1 && !frames.front().starts_with(kFramesMark);
}

// Returns the type of `bin` for this length, counted from kBin8.
unsigned bin_step(std::size_t length) {
  return length <= UINT8_MAX ? 0 : length <= UINT16_MAX ? 1 : 2;
}

void append_header(std::string& value, unsigned type, std::size_t length, unsigned length_bytes) {
  value += static_cast<char>(type);
  while (length_bytes-- > 0) value += static_cast<char>(length >> (8 * length_bytes));
}

// Removes a big-endian number from the front. Returns nothing if the bytes end first.
std::optional<std::size_t> take_number(std::string_view& rest, unsigned bytes) {
  if (rest.size() < bytes) return std::nullopt;
  std::size_t number = 0;
  for (const char byte : rest.substr(0, bytes)) {
    number = number << 8 | static_cast<unsigned char>(byte);
  }
  rest.remove_prefix(bytes);
  return number;
}

// Returns 0 if the bytes do not begin with an array.
std::size_t take_array_length(std::string_view& rest) {
  const std::size_t type = take_number(rest, 1).value_or(0);
  if (type >= kFixArray && type < kFixArray + 16) return type - kFixArray;
  if (type != kArray16 && type != kArray32) return 0;
  return take_number(rest, type == kArray16 ? 2 : 4).value_or(0);
}

bool parse_frames(std::string_view rest, std::vector<std::string_view>& frames) {
  const std::size_t count = take_array_length(rest);
  if (count == 0 || count > kFramesMax) return false;
  while (frames.size() < count) {
    const std::size_t type = take_number(rest, 1).value_or(0);
    if (type < kBin8 || type > kBin8 + 2) return false;
    const auto length = take_number(rest, 1U << (type - kBin8));
    if (!length || *length > rest.size()) return false;
    frames.push_back(rest.substr(0, *length));
    rest.remove_prefix(*length);
  }
  return rest.empty();
}

}  // namespace

std::size_t encoded_size(std::span<const std::string_view> frames) {
  if (is_stored_as_it_is(frames)) return frames.front().size();
  std::size_t size = frames.size() < 16 ? 2 : 4;
  for (const std::string_view frame : frames) {
    size += 1 + (std::size_t{1} << bin_step(frame.size())) + frame.size();
  }
  return size;
}

void append_frames(std::string& value, std::span<const std::string_view> frames) {
  invariant(!frames.empty() && frames.size() <= kFramesMax, "a message has 1 to 1,000 frames");
  if (is_stored_as_it_is(frames)) {
    value += frames.front();
    return;
  }
  value += kFramesMark;
  if (frames.size() < 16) {
    value += static_cast<char>(kFixArray + frames.size());
  } else {
    append_header(value, kArray16, frames.size(), 2);
  }
  for (const std::string_view frame : frames) {
    const unsigned step = bin_step(frame.size());
    append_header(value, kBin8 + step, frame.size(), 1U << step);
    value += frame;
  }
}

void decode_frames(std::string_view value, std::vector<std::string_view>& frames) {
  frames.clear();
  if (!value.starts_with(kFramesMark) || !parse_frames(value.substr(1), frames)) {
    frames.assign(1, value);
  }
}

}  // namespace paxledger::recipes
