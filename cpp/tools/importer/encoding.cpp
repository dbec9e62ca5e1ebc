#include "tools/importer/encoding.hpp"

#include <iconv.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <utility>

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
  return encoding;
}

std::string Encoding::convert(std::string bytes, bool is_last) {
  if (!std::exchange(has_begun_, true)) {
    const bool is_utf32 = bytes.starts_with(std::string_view("\xff\xfe\0\0", 4));
    for (const char* const mark : {"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"}) {
      if (bytes.starts_with(mark) && !is_utf32) converter_.reset();
    }
  }
  if (!converter_) return bytes;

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
