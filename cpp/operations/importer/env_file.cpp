#include "operations/importer/env_file.hpp"

#include <cctype>

#include "base/try.hpp"

namespace paxledger::importer {
namespace {

// Takes the = too. Empty if the line is not an assignment.
std::string_view take_variable_name(TextCursor& in) {
  if (in.skip("export ")) in.take_while(" \t");
  const std::string_view name = in.take_until("= \t\n,;|\"'");
  in.take_while(" \t");
  return !name.ends_with(':') && in.skip("=") ? trimmed(name) : std::string_view();
}

bool refers_to_variable(std::string_view text) {
  for (TextCursor in{text}; in.take_until("$"), in.skip("$") && !in.rest.empty();) {
    const auto next = static_cast<unsigned char>(in.rest.front());
    if (std::isalpha(next) != 0 || next == '_' || next == '{' || next == '(') return true;
  }
  return false;
}

struct EnvValue {
  std::string text;
  bool has_reference = false;

  void add(std::string_view part) {
    text += part;
    has_reference |= refers_to_variable(part);
  }
};

EnvValue take_double_quoted(TextCursor& in) {
  constexpr std::string_view kEscapes = "nrt\"\\$";
  constexpr std::string_view kEscaped = "\n\r\t\"\\$";
  EnvValue value;
  for (;;) {
    value.add(in.take_until("\"\\"));
    if (!in.skip("\\")) return value;
    value.text += in.rest.find_first_of(kEscapes) == 0 ? kEscaped[kEscapes.find(in.take(1))] : '\\';
  }
}

Result<EnvValue> take_env_value(TextCursor& in) {
  const std::uint64_t line = in.line;
  if (trimmed(TextCursor(in).take_until("\n")).find_first_of("\"'") != 0) {
    const std::string_view text = in.take_until("\n");
    EnvValue value;
    value.add(trimmed(text.substr(0, std::min(text.find(" #"), text.find("\t#")))));
    return value;
  }
  in.take_until("\"'");
  const std::string_view quote = in.take(1);
  EnvValue value =
      quote == "'" ? EnvValue{std::string(in.take_until(quote))} : take_double_quoted(in);
  if (!in.skip(quote)) return line_error(line, "the quote is never closed");
  const std::string_view after = trimmed(in.take_until("\n"));
  if (after.empty() || after.starts_with('#')) return value;
  return line_error(line, "text follows the closing quote: " + shorten(after));
}

// Tells whether the line looks like one of Java, and would have another meaning there.
bool may_be_java_property(std::string_view name, std::string_view value) {
  const auto has = [value](std::string_view part) {
    return value.find(part) != std::string_view::npos;
  };
  if (name.starts_with('!') || name.find('\\') != std::string_view::npos) return true;
  if (trimmed(value).find_first_of("\"'") == 0) return false;
  if (has("\\:") || has("\\=") || has("\\u0") || value.ends_with(" \\")) return true;
  // Variables of the environment are mostly in capitals, and have no dots.
  if (name.find_first_of("abcdefghijklmnopqrstuvwxyz") == std::string_view::npos) return false;
  const bool is_plain_comment = has(" # ") && name.find('.') == std::string_view::npos;
  return has("\\") || (has(" #") && !is_plain_comment);
}

}  // namespace

bool starts_with_variable(std::string_view text) {
  TextCursor in{text};
  return !take_variable_name(in).empty();
}

Result<void> read_env(std::string_view text, KnownBy known_by, const KeySink& sink) {
  TextCursor in{text};
  for (in.skip_comments(); !in.rest.empty(); in.skip_comments()) {
    const std::uint64_t line = in.line;
    const std::string name(take_variable_name(in));
    if (name.empty()) return line_error(line, "expected NAME=value");
    if (known_by == KnownBy::content &&
        may_be_java_property(name, TextCursor(in).take_until("\n"))) {
      return line_error(line,
                        "a .env file and Java's properties read this line differently; pass "
                        "--format env or properties");
    }
    ASSIGN_OR_RETURN(value, take_env_value(in));
    if (value.has_reference && known_by != KnownBy::option) {
      return line_error(line, "the $ in " + shorten(name) +
                                  " may refer to a variable; to import it as it is, use single "
                                  "quotes or pass --format env");
    }
    RETURN_IF_ERROR(sink({line, name, std::move(value.text)}));
  }
  return {};
}

}  // namespace paxledger::importer
