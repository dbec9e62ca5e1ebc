// Chooses among differences, for `only` and `exclude` of a diff or an undo.
#pragma once

#include <bitset>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "core/kv/changes/diff.hpp"

namespace paxledger::client {

// A pattern for whole keys, which are any bytes.
//
//   *       any bytes, also slashes        [a-z] [!a-z]   one byte that is, or is not, in the set
//   ?       one byte                       \xNN           this byte
//   \*      the sign after the backslash
class KeyPattern {
 public:
  // Errors: bad_request.
  [[nodiscard]] static Result<KeyPattern> parse(std::string_view text);
  // Returns a pattern in printable ASCII that matches only this key.
  [[nodiscard]] static std::string quote(std::string_view key);

  [[nodiscard]] bool matches(std::string_view key) const;
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  struct Part {
    std::bitset<256> bytes;
    bool is_star = false;
  };

  std::string text_;
  std::vector<Part> parts_;
};

struct DiffFilter {
  std::vector<kv::ChangeKind> only;  // empty: all kinds
  std::vector<KeyPattern> exclude;

  // `kinds` has "created", "changed" or "deleted". Errors: bad_request.
  [[nodiscard]] static Result<DiffFilter> parse(const std::vector<std::string>& kinds,
                                                const std::vector<std::string>& patterns);

  [[nodiscard]] bool selects_all() const { return only.empty() && exclude.empty(); }
  [[nodiscard]] bool selects(const kv::Difference& difference) const;
};

}  // namespace paxledger::client
