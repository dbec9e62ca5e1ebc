// Makes values, and shows their diffs as one text.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/byte_reader.hpp"
#include "undo/value_diff/value_diff.hpp"

namespace paxledger::value_diff {

inline std::string shown_diff(std::optional<std::string_view> before,
                              std::optional<std::string_view> after, const Options& options = {}) {
  std::string text;
  for (const Line& line : diff_lines("k", before, after, options)) {
    text.append(1, static_cast<char>(line.mark)).append(line.text).push_back('\n');
  }
  return text;
}

inline std::string repeated(std::string_view piece, std::size_t count) {
  std::string text;
  while (count-- > 0) text += piece;
  return text;
}

// A field of protobuf.
inline std::string field(std::uint64_t number, std::string_view bytes) {
  std::string out;
  append_varint(out, number << 3U | 2U);
  append_varint_sized(out, bytes);
  return out;
}

inline std::string field(std::uint64_t number, std::int64_t value) {
  std::string out;
  append_varint(out, number << 3U);
  append_varint(out, static_cast<std::uint64_t>(value));
  return out;
}

inline std::string stored(std::string_view version, std::string_view kind, std::string_view body) {
  return std::string("k8s\0", 4) + field(1, field(1, version) + field(2, kind)) + field(2, body);
}

}  // namespace paxledger::value_diff
