#include "base/json/text.hpp"

#include <nlohmann/json.hpp>

namespace paxledger::json {

template <class Value>
Value parse(std::string_view text) {
  return Value::parse(text, nullptr, false);
}

template <class Value>
Value parse_or_throw(std::string_view text) {
  return Value::parse(text);
}

template <class Value>
std::string to_text(const Value& value, int indent) {
  return value.dump(indent, ' ', false, Value::error_handler_t::replace);
}

std::string quoted(std::string_view text) {
  return to_text(nlohmann::json(text));
}

template nlohmann::json parse(std::string_view);
template nlohmann::json parse_or_throw(std::string_view);
template std::string to_text(const nlohmann::json&, int);

template nlohmann::ordered_json parse(std::string_view);
template nlohmann::ordered_json parse_or_throw(std::string_view);
template std::string to_text(const nlohmann::ordered_json&, int);

}  // namespace paxledger::json
