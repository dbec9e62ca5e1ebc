// Any two values give text that is safe to print, and a diff that says whether they differ.
#include <cstdint>

#include "base/byte_reader.hpp"
#include "base/invariant.hpp"
#include "cmdline/terminal/escape.hpp"
#include "cmdline/terminal/format.hpp"
#include "fuzz/target.hpp"
#include "undo/value_diff/value_diff.hpp"
#include "unit/value_diff/stored_objects.hpp"

namespace paxledger::value_diff {
namespace {

// The first byte has flags, and the second says where the rest divides into two values.
bool fuzz_values(std::string_view input) {
  if (input.size() < 2) return false;
  const auto flags = static_cast<std::uint8_t>(input[0]);
  const auto share = static_cast<std::uint8_t>(input[1]);
  input.remove_prefix(2);
  const auto value_of = [flags](std::string_view bytes) {
    if ((flags & 1U) == 0) return std::string(bytes);
    std::string pod("k8s\0\n\t\n\2v1\x12\3Pod\x12", 16);
    append_varint_sized(pod, bytes);
    return pod;
  };
  const std::size_t middle = input.size() * share / 255;
  const std::string before = value_of(input.substr(0, middle));
  const std::string after = value_of(input.substr(middle));
  const Options options{.show_secrets = (flags & 2U) != 0};

  const auto check = [](const std::string& text) {
    invariant(terminal::escape_message(text) == text, "text is safe to print");
  };
  check(text_of("k", before, options));
  check(summary_of("k", before, 40, options));
  const std::vector<Line> lines = diff_lines("k", before, after, options);
  for (const Line& line : lines) {
    check(line.text);
    invariant(line.text.find('\n') == std::string::npos, "a line is one line");
  }
  invariant((lines == diff_lines("k", before, before, options)) == (before == after),
            "a diff says whether the values differ");
  return true;
}

fuzz::Seeds value_seeds() {
  return {
      "\2\x80"
      R"({"a":[1,{"b":"x"}]}{"a":[2,{"c":"y"}]})",
      "\2\x80one\ntwo\none\nsix\n", "\1\x80\n\5\n\3web\n\5\n\3app",
      "\2\xff" + *terminal::from_hex(kServiceHex)};
}

}  // namespace
}  // namespace paxledger::value_diff

namespace paxledger::fuzz {

Targets readable_targets() {
  return {{"readable", value_diff::fuzz_values, value_diff::value_seeds}};
}

}  // namespace paxledger::fuzz
