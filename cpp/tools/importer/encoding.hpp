// Converts text in a named encoding to UTF-8, piece by piece, with iconv(3).
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace paxledger::importer {

class Encoding {
 public:
  // With an empty name, nothing is converted. Errors: configuration (the name is unknown).
  [[nodiscard]] static Result<Encoding> named(const std::string& name);

  // A byte order mark at the start of the first piece wins over the name: such a file is passed on
  // as it is. Bytes that the encoding lacks become 0xFF, so that the reader refuses their line.
  [[nodiscard]] std::string convert(std::string bytes, bool is_last);

  // Returns what to tell the user about a line that could not be decoded.
  [[nodiscard]] std::string refusal() const;

 private:
  std::string name_;
  std::shared_ptr<void> converter_;
  std::string pending_;  // A character can span two pieces.
  bool has_begun_ = false;
};

}  // namespace paxledger::importer
