#include "operations/importer/properties_file.hpp"

#include "base/try.hpp"

namespace paxledger::importer {
namespace {

constexpr std::string_view kJavaBlanks = " \t\f";

// Joins continued lines. The result is empty for a comment or a blank line.
std::string take_logical_line(TextCursor& in) {
  std::string joined;
  for (;;) {
    in.take_while(kJavaBlanks);
    const std::string_view part = in.take_until("\n");
    in.skip("\n");
    if (joined.empty() && part.find_first_of("#!") == 0) return {};
    joined += part;
    const std::size_t backslashes = part.size() - (part.find_last_not_of('\\') + 1);
    if (backslashes % 2 == 0) return joined;
    joined.pop_back();
  }
}

// Takes a run of \uXXXX, because two of them can make one character. JSON has the same escapes.
Result<std::string> take_unicode_escapes(TextCursor& in) {
  std::string escapes;
  while (in.rest.starts_with("\\u")) escapes += in.take(6);
  const Json text = parse('"' + escapes + '"');
  if (text.is_string()) return text.get<std::string>();
  return line_error(
      in.line, "\\u needs four hexadecimal digits that name a character; write a backslash twice");
}

// Reads up to a character of `ends` that is not escaped. Precondition: `ends` has the backslash.
Result<std::string> take_unescaped(TextCursor& in, std::string_view ends) {
  constexpr std::string_view kLetters = "tnfr";
  constexpr std::string_view kControls = "\t\n\f\r";
  std::string text;
  for (;;) {
    text += in.take_until(ends);
    if (in.rest.starts_with("\\u")) {
      ASSIGN_OR_RETURN(characters, take_unicode_escapes(in));
      text += characters;
      continue;
    }
    if (!in.skip("\\")) return text;
    const std::string_view escaped = in.take(1);
    const std::size_t control = kLetters.find_first_of(escaped);
    text += control == std::string_view::npos ? escaped : kControls.substr(control, 1);
  }
}

}  // namespace

Result<void> read_properties(std::string_view text, const KeySink& sink) {
  for (TextCursor file{text}; !file.rest.empty();) {
    const std::uint64_t line = file.line;
    const std::string setting = take_logical_line(file);
    if (setting.empty()) continue;
    TextCursor in{setting, line};
    ASSIGN_OR_RETURN(key, take_unescaped(in, "\\=: \t\f"));
    in.take_while(kJavaBlanks);
    if (in.skip("=") || in.skip(":")) in.take_while(kJavaBlanks);
    ASSIGN_OR_RETURN(value, take_unescaped(in, "\\"));
    RETURN_IF_ERROR(sink({line, std::move(key), std::move(value)}));
  }
  return {};
}

}  // namespace paxledger::importer
