// Variables as a .env file has them.
//
//   line  := [ "export " ] name "=" value [ " #" comment ]
//   value := text | "'" text "'" | '"' text with \n \r \t \" \\ \$ '"'
#pragma once

#include "operations/importer/source.hpp"

namespace paxledger::importer {

[[nodiscard]] bool starts_with_variable(std::string_view text);

// How the format became known. The less certain it is, the more is refused as ambiguous: $NAME
// unless the option names it, and what Java would read otherwise if only the content suggests it.
enum class KnownBy : std::uint8_t { content, name, option };

[[nodiscard]] Result<void> read_env(std::string_view text, KnownBy known_by, const KeySink& sink);

}  // namespace paxledger::importer
