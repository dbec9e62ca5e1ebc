#include "operations/importer/encoding.hpp"

#include <iconv.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <utility>

#include "base/utf8.hpp"

namespace paxledger::importer {

Result<Encoding> Encoding::named(const std::string& name) {
  Encoding encoding;
  if (name.empty()) return encoding;
  const Error unknown{ErrorCode::configuration,
                      "found '" + name + "', expected windows-1252 or another name of `iconv -l`"};
  // A suffix such as //IGNORE would drop characters.
  if (name.find('/') != std::string::npos) return unknown;
  iconv_t converter = ::iconv_open("UTF-8", name.c_str());
  if (reinterpret_cast<std::intptr_t>(converter) == -1) return unknown;
  encoding.name_ = name;
  encoding.converter_.reset(converter, [](void* open) { ::iconv_close(open); });
  encoding.probe();
  return encoding;
}

void Encoding::probe() {
  for (int byte = 0x80; byte <= 0xff; ++byte) {
    (void)run_iconv(std::string(1, static_cast<char>(byte)), false);
    is_multibyte_ |= !pending_.empty();
    (void)run_iconv({}, true);
  }
  // UTF-16 and EBCDIC share no bytes with UTF-8, and UTF-8 itself needs no warning.
  may_be_utf8_ = run_iconv("a", true) == "a" && run_iconv("ü", true) != "ü";
  if (!is_multibyte_) return;
  // In Shift_JIS, these would become a yen sign and an overline, and break escapes and paths.
  for (const char ascii : {'\\', '~'}) {
    std::string converted = run_iconv(std::string(1, ascii), true);
    if (converted.size() > 1) lost_ascii_.emplace_back(std::move(converted), ascii);
  }
}

void Encoding::check_not_utf8(std::string_view bytes, bool is_last) {
  constexpr std::size_t kCutCharacterBytesMax = 3;
  const auto is_ascii = [](char each) { return static_cast<unsigned char>(each) < 0x80; };
  const std::string_view valid = bytes.substr(0, utf8_length(bytes));
  if (bytes.size() - valid.size() > (is_last ? 0 : kCutCharacterBytesMax)) may_be_utf8_ = false;
  if (!may_be_utf8_ || std::ranges::all_of(valid, is_ascii)) return;
  may_be_utf8_ = false;
  // A short text in a multibyte encoding can be valid UTF-8 by chance, so there the name wins.
  if (is_multibyte_) {
    warning_ =
        "the file is read as " + name_ + ", but looks like UTF-8; if it is, remove --encoding";
    return;
  }
  warning_ = "the file is in UTF-8, and is read so; remove --encoding " + name_;
  converter_.reset();
}

// ISO 8859 has the controls U+0080 to U+009F where Windows has the euro sign, quotes and dashes.
void Encoding::check_no_controls(std::string_view text) {
  const auto is_control = [](char first, char second) {
    return first == '\xc2' && static_cast<unsigned char>(second) < 0xa0;
  };
  if (has_controls_ || is_multibyte_ || std::ranges::adjacent_find(text, is_control) == text.end())
    return;
  has_controls_ = true;
  warning_ =
      "in " + name_ + ", the file has control characters; it may need --encoding windows-1252";
}

std::string Encoding::convert(std::string bytes, bool is_last) {
  if (!std::exchange(has_begun_, true)) {
    const bool is_utf32 = bytes.starts_with(std::string_view("\xff\xfe\0\0", 4));
    for (const char* const mark : {"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"}) {
      if (bytes.starts_with(mark) && !is_utf32) converter_.reset();
    }
  }
  if (converter_ && may_be_utf8_) {
    bytes.insert(0, std::exchange(pending_, {}));
    check_not_utf8(bytes, is_last);
  }
  if (!converter_) return bytes;
  if (may_be_utf8_ && !is_last) {
    // The piece is ASCII, but may end with a part of a character, which waits for the next piece.
    const std::size_t ascii_bytes = utf8_length(bytes);
    std::string text = with_ascii(run_iconv(std::string_view(bytes).substr(0, ascii_bytes), false));
    pending_ += bytes.substr(ascii_bytes);
    return text;
  }
  std::string text = with_ascii(run_iconv(bytes, is_last));
  check_no_controls(text);
  return text;
}

std::string Encoding::with_ascii(std::string text) const {
  for (const auto& [converted, ascii] : lost_ascii_) {
    for (std::size_t at = text.find(converted); at != std::string::npos;
         at = text.find(converted, at))
      text.replace(at, converted.size(), 1, ascii);
  }
  return text;
}

std::string Encoding::run_iconv(std::string_view bytes, bool is_last) {
  std::string text;
  // Returns the error number, or 0.
  const auto step = [&](char** input, std::size_t* input_left) {
    std::array<char, 4096> buffer{};
    char* output = buffer.data();
    std::size_t room = buffer.size();
    const bool has_failed =
        ::iconv(converter_.get(), input, input_left, &output, &room) == SIZE_MAX;
    const int error = has_failed ? errno : 0;
    text.append(buffer.data(), output);
    return error;
  };
  pending_ += bytes;
  char* next = pending_.data();
  std::size_t left = pending_.size();
  while (left > 0) {
    const int error = step(&next, &left);
    if (error == 0 || error == E2BIG) continue;
    if (error == EINVAL && !is_last) break;
    text += '\xff';
    left = 0;
  }
  pending_.erase(0, pending_.size() - left);
  // Some encodings hold a letter back, in case an accent follows.
  if (is_last) step(nullptr, nullptr);
  return text;
}

std::string Encoding::refusal() const {
  if (converter_) return "it is binary, or not in " + name_ + "; pass another --encoding";
  return "it is binary, or text in an unknown encoding; save it as UTF-8, or name the encoding: "
         "Excel's Western files need --encoding windows-1252";
}

}  // namespace paxledger::importer
