// Characters that a paste from a document or a web page brings along. Within a name, they make
// another name that looks the same.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace paxledger::config {

struct PastedMark {
  std::string_view kind;  // "a typographic quote" or "an invisible character"
  std::string escape;     // as YAML writes it between double quotes
};

// Returns the first such character of a text in UTF-8.
[[nodiscard]] std::optional<PastedMark> find_pasted_mark(std::string_view text);

}  // namespace paxledger::config
