#include "base/os/text_file.hpp"

#include <array>

#include "base/text.hpp"

namespace paxledger::os {
namespace {

constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";

}  // namespace

std::string_view byte_order_mark(std::string_view start) {
  for (const auto mark : std::array<std::string_view, 3>{kUtf8Mark, "\xff\xfe", "\xfe\xff"}) {
    if (start.starts_with(mark)) return mark;
  }
  return {};
}

std::string TextDecoder::add(std::string_view bytes, bool is_last) {
  std::string text = std::exchange(start_, {});
  text += bytes;
  if (!has_begun_) {
    if (text.size() < kUtf8Mark.size() && !is_last) {
      start_ = std::move(text);
      return {};
    }
    has_begun_ = true;
    const std::string_view mark = byte_order_mark(text);
    if (!mark.empty() && mark != kUtf8Mark) encoding_ = Encoding::named("UTF-16");
  }
  if (encoding_) text = encoding_->convert(text, is_last);
  if (text.empty()) return text;
  if (!has_text_ && text.starts_with(kUtf8Mark)) text.erase(0, kUtf8Mark.size());
  has_text_ = true;
  return with_line_feeds(std::move(text));
}

std::string TextDecoder::with_line_feeds(std::string text) {
  if (!after_return_ && text.find('\r') == std::string::npos) return text;
  std::string changed;
  for (const char each : text) {
    if (each != '\n' || !after_return_) changed += each == '\r' ? '\n' : each;
    after_return_ = each == '\r';
  }
  return changed;
}

std::string decode_text(std::string_view bytes) {
  std::string text;
  for (const std::string& line : split(TextDecoder().add(bytes, true), '\n')) {
    text += trimmed_end(line);
    text += '\n';
  }
  text.pop_back();
  return text;
}

std::vector<std::string> text_lines(std::string_view bytes) {
  std::vector<std::string> lines;
  for (const std::string& line : split(decode_text(bytes), '\n')) {
    if (!line.empty()) lines.emplace_back(trimmed(line));
  }
  return lines;
}

std::string first_word(std::string_view bytes) {
  const auto lines = text_lines(bytes);
  return lines.empty() ? "" : lines.front().substr(0, lines.front().find_first_of(" \t"));
}

}  // namespace paxledger::os
