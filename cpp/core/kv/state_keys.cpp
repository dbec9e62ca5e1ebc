#include "core/kv/state_keys.hpp"

#include <algorithm>

#include "base/byte_reader.hpp"

namespace paxledger::kv {

std::string numbered_key(std::string_view prefix, std::uint64_t number) {
  std::string key(prefix.size() + sizeof number, '\0');
  auto digit = std::ranges::copy(prefix, key.begin()).out;
  for (int shift = 56; shift >= 0; shift -= 8) *digit++ = static_cast<char>(number >> shift);
  return key;
}

std::uint64_t number_of(std::string_view key) {
  std::uint64_t number = 0;  // only the last 8 bytes stay in it
  for (const char byte : key) number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

std::string encode_receipt(const Receipt& receipt) {
  std::string bytes;
  append_le(bytes, receipt.timestamp.microseconds());
  append_le(bytes, receipt.height.value());
  bytes += receipt.value.view();
  return bytes + receipt.key;
}

std::optional<Receipt> parse_receipt(std::string_view value) {
  ByteReader in(value);
  Receipt receipt{Timestamp(in.number<std::uint64_t>()), in.id<Height>(), in.digest(),
                  std::string(in.rest())};
  if (receipt.key.empty()) return std::nullopt;
  return receipt;
}

}  // namespace paxledger::kv
