#include "cmdline/terminal/json.hpp"

#include "base/json/text.hpp"
#include "base/utf8.hpp"

namespace paxledger::terminal {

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
  auto bytes = json::from_base64(text);
  if (!bytes) return invalid(encoded_name, "is not base64");
  return std::move(*bytes);
}

std::string dump(const Json& json) {
  return json::to_text(json);
}

Json parse(std::string_view text) {
  return json::parse<Json>(text);
}

}  // namespace paxledger::terminal
