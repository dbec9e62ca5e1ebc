// Something in a configuration that is allowed, but worth reading.
#pragma once

#include <cstdint>
#include <string>

namespace paxledger::config {

enum class WarningKind : std::uint8_t {
  not_as_written,  // The setting has no effect, or another one than it seems to have.
  advice,          // The setting takes effect, but another value may be better.
};

struct Warning {
  WarningKind kind = WarningKind::not_as_written;
  std::string text;  // "file:line:column: text"
};

}  // namespace paxledger::config
