#include "operations/importer/source.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "base/utf8.hpp"
#include "cmdline/terminal/format.hpp"
#include "cmdline/terminal/streams.hpp"
#include "operations/importer/encoding.hpp"

namespace paxledger::importer {

Error line_error(std::uint64_t line, std::string_view cause, ErrorCode code) {
  return {code, fmt::format("line {}: {}", line, cause)};
}

Result<std::string_view> ImportSource::peek(std::size_t size) {
  constexpr std::size_t kStepBytes = 65'536;
  while (buffer_.size() - at_ < size && !has_ended_) {
    observer_.progress(fmt::format("reading {}: {}", file_.name(), terminal::amount_read(file_)));
    ASSIGN_OR_RETURN(bytes, file_.read(kStepBytes));
    has_ended_ = bytes.size() < kStepBytes;
    buffer_.erase(0, std::exchange(at_, 0));
    buffer_ += decoder_.add(bytes, has_ended_);
  }
  return std::string_view(buffer_).substr(at_);
}

Result<std::string_view> ImportSource::peek_line(std::size_t size_max) {
  for (std::size_t size = 1;;) {
    ASSIGN_OR_RETURN(text, peek(size));
    const std::size_t end = text.find('\n', text.find_first_not_of(" \t\n"));
    if (end != std::string_view::npos || text.size() < size || size > size_max)
      return text.substr(0, end);
    size = std::min(2 * text.size(), size_max + 1);
  }
}

Result<std::string_view> ImportSource::whole() {
  ASSIGN_OR_RETURN(text, peek(kDocumentBytesMax + 1));
  if (text.size() > kDocumentBytesMax) {
    return Error{ErrorCode::too_large,
                 fmt::format("it is larger than {}; split it, or convert it to JSON lines",
                             terminal::format_size(kDocumentBytesMax))};
  }
  RETURN_IF_ERROR(check_decoded(text, 1));
  // The mark of a second file would become a part of its first key.
  if (const std::size_t joint = text.find("\n\ufeff"); joint != std::string_view::npos) {
    TextCursor cursor{text, 1};
    cursor.take(joint + 1);
    return line_error(cursor.line,
                      "it begins with a byte order mark, as where two files were joined; import "
                      "them one by one");
  }
  return text;
}

Result<void> ImportSource::check_decoded(std::string_view text, std::uint64_t line) const {
  TextCursor cursor{text, line};
  cursor.take(std::min(utf8_length(text), text.find('\0')));
  if (cursor.rest.empty()) return {};
  return line_error(cursor.line, undecodable(encoding_));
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

}  // namespace paxledger::importer
