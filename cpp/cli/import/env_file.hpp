// Variables as a .env file has them.
//
//   line  := [ "export " ] name "=" value [ " #" comment ]
//   value := text | "'" text "'" | '"' text with \n \r \t \" \\ \$ '"'
#pragma once

#include "cli/import/source.hpp"

namespace paxledger::cli {

[[nodiscard]] bool starts_with_variable(std::string_view text);

// Some tools replace $NAME and others do not, so that is an error unless `keeps_dollars`.
[[nodiscard]] Result<void> read_env(std::string_view text, bool keeps_dollars, const KeySink& sink);

}  // namespace paxledger::cli
