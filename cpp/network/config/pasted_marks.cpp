#include "network/config/pasted_marks.hpp"

#include <yaml-cpp/yaml.h>

#include <array>

namespace paxledger::config {
namespace {

// The first and the last character, which have equally many bytes. UTF-8 sorts as its code points
// do.
struct MarkRange {
  std::string_view first;
  std::string_view last;
  std::string_view kind;
};

constexpr std::string_view kQuoteMark = "a typographic quote";
constexpr std::string_view kInvisibleMark = "an invisible character";

constexpr auto kMarkRanges = std::to_array<MarkRange>({
    {"\u00ab", "\u00ab", kQuoteMark},
    {"\u00bb", "\u00bb", kQuoteMark},
    {"\u2018", "\u201f", kQuoteMark},
    {"\u2039", "\u203a", kQuoteMark},
    {"\u00a0", "\u00a0", kInvisibleMark},  // no-break space
    {"\u00ad", "\u00ad", kInvisibleMark},  // soft hyphen
    {"\u2000", "\u200f", kInvisibleMark},  // spaces, joiners, marks of direction
    {"\u2028", "\u202f", kInvisibleMark},  // separators, changes of direction
    {"\u205f", "\u206f", kInvisibleMark},  // word joiner, invisible operators
    {"\u3000", "\u3000", kInvisibleMark},  // ideographic space
    {"\ufeff", "\ufeff", kInvisibleMark},  // byte order mark
});

}  // namespace

std::optional<PastedMark> find_pasted_mark(std::string_view text) {
  for (; !text.empty(); text.remove_prefix(1)) {
    for (const MarkRange& range : kMarkRanges) {
      const std::string_view start = text.substr(0, range.first.size());
      if (start < range.first || range.last < start) continue;
      YAML::Emitter quoted;
      quoted << YAML::EscapeNonAscii << YAML::DoubleQuoted << std::string(start);
      return PastedMark{range.kind, std::string(quoted.c_str() + 1, quoted.size() - 2)};
    }
  }
  return std::nullopt;
}

}  // namespace paxledger::config
