// The types of YAML's scalars without quotes. They matter where a value is stored as JSON.
#pragma once

#include <string>
#include <string_view>

namespace paxledger::importer {

// Returns the JSON for a boolean or a number on which YAML 1.1 and 1.2 agree, such as False, 0x1F
// or .5. Returns an empty string for any other scalar.
[[nodiscard]] std::string json_of_scalar(std::string_view text);

// Tells whether some readers take a scalar without such JSON for a boolean or a number. Examples
// are no, 0755, 1_000 and .inf.
[[nodiscard]] bool may_have_type(std::string_view text);

}  // namespace paxledger::importer
