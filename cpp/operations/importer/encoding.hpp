// The option --encoding of `import`.
#pragma once

#include <string>
#include <string_view>

#include "base/os/text_file.hpp"
#include "base/result.hpp"

namespace paxledger::importer {

// Returns the decoder for a file that begins with `start`. An empty name gives the default one.
// Errors: configuration (the name cannot be used); bad_request (a byte order mark contradicts it).
[[nodiscard]] Result<os::TextDecoder> decoder_for(const std::string& encoding,
                                                  std::string_view start = {});

// Returns what to tell the user about a line that could not be decoded.
[[nodiscard]] std::string undecodable(const std::string& encoding);

}  // namespace paxledger::importer
