#include "base/json/base64.hpp"

#include <openssl/evp.h>
#include <sodium.h>

#include <algorithm>

namespace paxledger::json {
namespace {

std::optional<std::string> decode_base64(std::string_view text, int variant, const char* skipped) {
  // libsodium 1.0.18 takes bytes beyond ASCII for digits, and skips zero bytes with `skipped`.
  const auto is_ascii = [](unsigned char each) { return each > 0 && each < 0x80; };
  if (!std::ranges::all_of(text, is_ascii)) return std::nullopt;
  std::string bytes(text.size() * 3 / 4, '\0');
  std::size_t size = 0;
  if (sodium_base642bin(reinterpret_cast<unsigned char*>(bytes.data()), bytes.size(),
                        text.empty() ? "" : text.data(), text.size(), skipped, &size, nullptr,
                        variant) != 0) {
    return std::nullopt;
  }
  bytes.resize(size);
  return bytes;
}

}  // namespace

std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');  // EVP_EncodeBlock() adds a NUL
  const int length = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                     reinterpret_cast<const unsigned char*>(bytes.data()),
                                     static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(length));
  return text;
}

std::optional<std::string> from_base64(std::string_view text) {
  return decode_base64(text, sodium_base64_VARIANT_ORIGINAL, nullptr);
}

std::optional<std::string> from_any_base64(std::string_view text) {
  const bool is_padded = text.find('=') != std::string_view::npos;
  if (text.find_first_of("-_") != std::string_view::npos) {
    return decode_base64(
        text, is_padded ? sodium_base64_VARIANT_URLSAFE : sodium_base64_VARIANT_URLSAFE_NO_PADDING,
        "\r\n");
  }
  return decode_base64(
      text, is_padded ? sodium_base64_VARIANT_ORIGINAL : sodium_base64_VARIANT_ORIGINAL_NO_PADDING,
      "\r\n");
}

}  // namespace paxledger::json
