#include "cli/terminal/json.hpp"

#include <openssl/evp.h>

#include "base/utf8.hpp"

namespace paxledger::cli {

void set_bytes(Json& json, const std::string& name, std::string_view bytes) {
  if (utf8_length(bytes) == bytes.size()) {
    json[name] = std::string(bytes);
    return;
  }
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');  // EVP_EncodeBlock() adds a NUL
  const int length = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                     reinterpret_cast<const unsigned char*>(bytes.data()),
                                     static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(length));
  json[name + "_base64"] = std::move(text);
}

std::string dump(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

Json parse(std::string_view text) {
  return Json::parse(text, nullptr, false);
}

}  // namespace paxledger::cli
