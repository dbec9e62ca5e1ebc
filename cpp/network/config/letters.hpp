// Letters beyond ASCII in the names and the messages of cluster.yaml.
//
// The letters are those of Unicode, whatever the locale, without the invisible ones.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace paxledger::config {

// Returns the bytes of the letter with which `text` begins, or 0. Marks, and digits beyond ASCII,
// count as letters.
[[nodiscard]] std::size_t letter_bytes(std::string_view text);

// Returns a text for a message. It escapes what `printable` escapes, except for letters.
[[nodiscard]] std::string as_typed(std::string_view text, std::size_t characters_max = 64);

// The same for an address of ZeroMQ, which is never cut: paths differ at their ends.
[[nodiscard]] inline std::string address_as_typed(std::string_view text) {
  return as_typed(text, text.size());
}

}  // namespace paxledger::config
