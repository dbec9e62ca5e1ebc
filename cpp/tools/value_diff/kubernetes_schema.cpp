#include "tools/value_diff/kubernetes_schema.hpp"

#include <string>

#include "tools/value_diff/text_lines.hpp"

namespace paxledger::value_diff {
namespace {

constexpr const char* kSchemaRows[] = {
#include "tools/value_diff/kubernetes_fields.inc"
};

std::map<std::string_view, MessageSchema> read_schemas() {
  std::map<std::string_view, MessageSchema> schemas;
  for (std::string_view row : kSchemaRows) {
    MessageSchema& schema = schemas[take_until(row, ' ')];
    while (!row.empty()) {
      std::string_view field = take_until(row, ' ');
      const std::uint64_t number = std::stoull(std::string(take_until(field, ':')));
      const std::string_view name = take_until(field, ':');
      schema[number] = {name, static_cast<FieldSchema::Shape>(field.front()), field.substr(1)};
    }
  }
  return schemas;
}

}  // namespace

const MessageSchema& schema_of(std::string_view message) {
  static const auto schemas = read_schemas();
  static const MessageSchema unknown;
  const auto found = schemas.find(message);
  return found == schemas.end() ? unknown : found->second;
}

}  // namespace paxledger::value_diff
