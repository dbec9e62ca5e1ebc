#include "cmdline/terminal/json.hpp"

#include <openssl/evp.h>

#include "base/json/text.hpp"
#include "base/utf8.hpp"

namespace paxledger::terminal {

std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');  // EVP_EncodeBlock() adds a NUL
  const int length = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                     reinterpret_cast<const unsigned char*>(bytes.data()),
                                     static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(length));
  return text;
}

void set_bytes(Json& json, const std::string& name, std::string_view bytes) {
  if (utf8_length(bytes) == bytes.size()) {
    json[name] = std::string(bytes);
    return;
  }
  json[name + "_base64"] = to_base64(bytes);
}

Result<std::string> need_bytes(const Json& json, const std::string& name) {
  const std::string encoded_name = name + "_base64";
  const auto invalid = [](const std::string& member, const char* why) {
    return Error{ErrorCode::bad_request, "\"" + member + "\" " + why};
  };
  const bool is_encoded = json.contains(encoded_name);
  if (json.contains(name) == is_encoded)
    return invalid(name, is_encoded ? "is given twice" : "is missing");
  const Json& member = json.at(is_encoded ? encoded_name : name);
  if (!member.is_string()) return invalid(is_encoded ? encoded_name : name, "must be a string");
  const auto& text = member.get_ref<const std::string&>();
  if (!is_encoded) return text;
  // OpenSSL would skip blanks, and take padding anywhere.
  const std::size_t digits = std::min(
      text.size(),
      text.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"));
  const std::size_t padding = text.size() - digits;
  if (text.size() % 4 != 0 || padding > 2 ||
      text.find_first_not_of('=', digits) != std::string::npos) {
    return invalid(encoded_name, "is not base64");
  }
  std::string bytes(text.size() / 4 * 3, '\0');
  EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                  reinterpret_cast<const unsigned char*>(text.data()),
                  static_cast<int>(text.size()));
  bytes.resize(bytes.size() - padding);
  return bytes;
}

std::string dump(const Json& json) {
  return json::to_text(json);
}

Json parse(std::string_view text) {
  return json::parse<Json>(text);
}

}  // namespace paxledger::terminal
