#include "base/os/encoding.hpp"

#include <iconv.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>

namespace paxledger::os {

void Encoding::Close::operator()(void* converter) const {
  ::iconv_close(converter);
}

std::optional<Encoding> Encoding::named(const std::string& name) {
  // An empty name would mean the locale, and a suffix such as //IGNORE would drop characters.
  if (name.empty() || name.find('/') != std::string::npos) return std::nullopt;
  iconv_t converter = ::iconv_open("UTF-8", name.c_str());
  if (reinterpret_cast<std::intptr_t>(converter) == -1) return std::nullopt;
  return Encoding(converter);
}

std::string Encoding::convert(std::string_view bytes, bool is_last) {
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
    const std::size_t skipped = std::min<std::size_t>(left, 2);  // keeps UTF-16 aligned
    next += skipped;
    left -= skipped;
  }
  pending_.erase(0, pending_.size() - left);
  // Some encodings hold a letter back, in case an accent follows.
  if (is_last) step(nullptr, nullptr);
  return text;
}

}  // namespace paxledger::os
