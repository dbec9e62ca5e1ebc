#include "etcd/api/json_text.hpp"

#include <openssl/evp.h>

#include "base/json/text.hpp"

namespace paxledger::etcd {
namespace {

unsigned char* unsigned_bytes(char* bytes) {
  return reinterpret_cast<unsigned char*>(bytes);
}

}  // namespace

void append_json_string(std::string& out, std::string_view text) {
  out += json::quoted(text);
}

void append_base64_string(std::string& out, std::string_view bytes) {
  out += '"';
  const std::size_t start = out.size();
  out.resize(start + (bytes.size() + 2) / 3 * 4 + 1);
  EVP_EncodeBlock(unsigned_bytes(&out[start]), reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
  out.back() = '"';  // in place of the terminating zero
}

std::optional<std::string> from_any_base64(std::string_view text) {
  std::string digits;
  digits.reserve(text.size() + 3);
  std::size_t padding = 0;
  for (const char c : text) {
    if (c == '\r' || c == '\n') continue;
    if (c == '=') {
      ++padding;
      continue;
    }
    char digit = c;
    if (c == '-') digit = '+';
    if (c == '_') digit = '/';
    const bool is_digit = (digit >= 'A' && digit <= 'Z') || (digit >= 'a' && digit <= 'z') ||
                          (digit >= '/' && digit <= '9') || digit == '+';
    if (!is_digit || padding > 0) return std::nullopt;
    digits += digit;
  }
  const std::size_t missing = (4 - digits.size() % 4) % 4;
  if (missing == 3 || (padding > 0 && padding != missing)) return std::nullopt;
  digits.append(missing, 'A');
  std::string bytes(digits.size() / 4 * 3, '\0');
  if (EVP_DecodeBlock(unsigned_bytes(bytes.data()), unsigned_bytes(digits.data()),
                      static_cast<int>(digits.size())) < 0) {
    return std::nullopt;
  }
  bytes.resize(bytes.size() - missing);
  return bytes;
}

}  // namespace paxledger::etcd
