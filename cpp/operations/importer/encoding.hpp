// Converts text in a named encoding to UTF-8, piece by piece, with iconv(3).
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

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

  // Returns, once, why the file does not seem to be in this encoding; otherwise an empty string.
  [[nodiscard]] std::string take_warning() { return std::exchange(warning_, {}); }

 private:
  // Learns the properties of the encoding by converting single bytes.
  void probe();
  // Judges the first piece that has more than ASCII.
  void check_not_utf8(std::string_view bytes, bool is_last);
  void check_no_controls(std::string_view text);
  [[nodiscard]] std::string with_ascii(std::string text) const;
  [[nodiscard]] std::string run_iconv(std::string_view bytes, bool is_last);

  std::string name_;
  std::shared_ptr<void> converter_;
  std::string pending_;  // A character can span two pieces.
  bool has_begun_ = false;
  bool is_multibyte_ = false;
  bool may_be_utf8_ = true;
  bool has_controls_ = false;
  // iconv makes these characters of ASCII bytes that all other programs leave as they are.
  std::vector<std::pair<std::string, char>> lost_ascii_;
  std::string warning_;
};

}  // namespace paxledger::importer
