// Converts text to UTF-8, piece by piece, with iconv(3), which loads its tables from files.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace paxledger::os {

class Encoding {
 public:
  // Takes a name of `iconv -l`, and returns nothing for any other.
  [[nodiscard]] static std::optional<Encoding> named(const std::string& name);

  // What the encoding lacks becomes the byte 0xFF, which is not UTF-8, for the reader to refuse.
  [[nodiscard]] std::string convert(std::string_view bytes, bool is_last);

 private:
  struct Close {
    void operator()(void* converter) const;
  };

  explicit Encoding(void* converter) : converter_(converter) {}

  std::unique_ptr<void, Close> converter_;
  std::string pending_;  // the start of a character that ends in the next piece
};

}  // namespace paxledger::os
