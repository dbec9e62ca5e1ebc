// Any two values give text that is safe to print, and a diff that says whether they differ.
#include <cstdint>

#include "base/byte_reader.hpp"
#include "base/invariant.hpp"
#include "readable/value_diff.hpp"
#include "terminal/escape.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace paxledger;
  using namespace paxledger::readable;
  if (size < 2) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data) + 2, size - 2);
  const auto value_of = [data](std::string_view bytes) {
    if ((data[0] & 1U) == 0) return std::string(bytes);
    std::string pod("k8s\0\n\t\n\2v1\x12\3Pod\x12", 16);
    append_varint_sized(pod, bytes);
    return pod;
  };
  const std::size_t middle = input.size() * data[1] / 255;
  const std::string before = value_of(input.substr(0, middle));
  const std::string after = value_of(input.substr(middle));
  const Options options{.show_secrets = (data[0] & 2U) != 0};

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
  return 0;
}
