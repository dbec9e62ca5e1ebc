// Settings as java.util.Properties reads them.
//
//   line   := key [ blanks ] [ "=" | ":" ] [ blanks ] value  |  ( "#" | "!" ) comment
//   escape := \t | \n | \f | \r | \uXXXX | "\" any other character, which stands for itself
//
// A line that ends with an odd number of backslashes continues after the indentation of the next.
// Quotes, a # within a line, and blanks at its end belong to the value.
#pragma once

#include "operations/importer/source.hpp"

namespace paxledger::importer {

[[nodiscard]] Result<void> read_properties(std::string_view text, const KeySink& sink);

}  // namespace paxledger::importer
