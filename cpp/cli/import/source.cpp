#include "cli/import/source.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/utf8.hpp"

namespace paxledger::cli {

Error line_error(std::uint64_t line, std::string_view cause, ErrorCode code) {
  return {code, fmt::format("line {}: {}", line, cause)};
}

Result<std::string_view> ImportSource::peek(std::size_t size) {
  while (buffer_.size() - at_ < size && text_.sgetc() != TextBuffer::traits_type::eof()) {
    std::string more(static_cast<std::size_t>(text_.in_avail()), '\0');
    text_.sgetn(more.data(), std::ssize(more));
    buffer_.erase(0, std::exchange(at_, 0)).append(more);
  }
  if (!text_.status()) return text_.status().error();
  return std::string_view(buffer_).substr(at_);
}

Result<std::string_view> ImportSource::peek_line(std::size_t size_max) {
  for (std::size_t size = 1;;) {
    const auto text = peek(size);
    if (!text) return text.error();
    const std::size_t end = text->find('\n', text->find_first_not_of(" \t\n"));
    if (end != std::string_view::npos || text->size() < size || size > size_max)
      return text->substr(0, end);
    size = std::min(2 * text->size(), size_max + 1);
  }
}

Result<std::string_view> ImportSource::whole() {
  auto text = peek(kDocumentBytesMax + 1);
  if (!text) return text;
  if (text->size() > kDocumentBytesMax) {
    return Error{ErrorCode::too_large,
                 fmt::format("it is larger than {}; split it, or convert it to JSON lines",
                             format_size(kDocumentBytesMax))};
  }
  TextCursor cursor{*text};
  cursor.take(std::min(utf8_length(*text), text->find('\0')));
  if (cursor.rest.empty()) return text;
  return line_error(cursor.line, "it is binary, or text in an unknown encoding; save it as UTF-8");
}

std::string_view TextCursor::take(std::size_t size) {
  const std::string_view taken = rest.substr(0, size);
  rest.remove_prefix(taken.size());
  line += static_cast<std::uint64_t>(std::ranges::count(taken, '\n'));
  return taken;
}

void TextCursor::skip_comments() {
  for (take_while(" \t\n"); skip("#"); take_while(" \t\n")) take_until("\n");
}

}  // namespace paxledger::cli
