// The text that `import` reads, and what the reader of each format makes of it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <utility>
#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/text.hpp"
#include "cmdline/terminal/escape.hpp"
#include "cmdline/terminal/json.hpp"

namespace paxledger::importer {

using terminal::Json;
using terminal::need_bytes;
using terminal::parse;
using terminal::shorten;

// For the formats that are read into memory as a whole.
inline constexpr std::size_t kDocumentBytesMax = std::size_t{64} << 20;

struct ImportedKey {
  std::uint64_t line = 0;
  std::string key;
  std::string value;
  bool has_lease = false;
};
// Gets the keys in the order of the file. Its first error ends the reading.
using KeySink = std::function<Result<void>(ImportedKey)>;

// Receives the warnings and the progress of an import. The importer itself prints nothing.
struct Observer {
  std::function<void(const std::string&)> warn = [](const std::string&) {};
  std::function<void(const std::string&)> progress = [](const std::string&) {};
};

[[nodiscard]] Error line_error(std::uint64_t line, std::string_view cause,
                               ErrorCode code = ErrorCode::bad_request);

// A file or a pipe through a TextDecoder. Views are valid until the next call. All errors of
// reading are io.
class ImportSource {
 public:
  // `encoding` is the name that the decoder was made for.
  ImportSource(os::InputFile& file, os::TextDecoder decoder, std::string encoding,
               const Observer& observer)
      : file_(file),
        decoder_(std::move(decoder)),
        encoding_(std::move(encoding)),
        observer_(observer) {}

  // At least the next `size` bytes; fewer only at the end. They are read again afterwards.
  [[nodiscard]] Result<std::string_view> peek(std::size_t size);
  // The same up to the end of the next line that is not blank, but little more than `size_max`.
  [[nodiscard]] Result<std::string_view> peek_line(std::size_t size_max);
  void skip(std::size_t size) { at_ += size; }
  // Errors: too_large; bad_request, if it is not UTF-8, or has a second byte order mark.
  [[nodiscard]] Result<std::string_view> whole();
  // Errors: bad_request, if the text is not UTF-8. It begins in `line`.
  [[nodiscard]] Result<void> check_decoded(std::string_view text, std::uint64_t line) const;

 private:
  os::InputFile& file_;
  os::TextDecoder decoder_;
  std::string encoding_;
  const Observer& observer_;
  bool has_ended_ = false;
  std::string buffer_;
  std::size_t at_ = 0;
};

// A position in a text, which knows its line.
struct TextCursor {
  std::string_view rest;
  std::uint64_t line = 1;

  std::string_view take(std::size_t size);
  // Up to one of these characters, or to the end.
  std::string_view take_until(std::string_view any) { return take(rest.find_first_of(any)); }
  std::string_view take_while(std::string_view any) { return take(rest.find_first_not_of(any)); }
  bool skip(std::string_view text) { return rest.starts_with(text) && !take(text.size()).empty(); }
  // Blank lines, lines that start with #, and the indentation of the next line.
  void skip_comments();
};

}  // namespace paxledger::importer
