#include "core/kubernetes/schema.hpp"

#include <string>

#include "base/text.hpp"

namespace paxledger::kubernetes {
namespace {

constexpr const char* kSchemaRows[] = {
#include "core/kubernetes/schema_rows.inc"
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

const MessageSchema& schema_of(std::string_view api_version, std::string_view kind) {
  return schema_of(std::string(api_version).append(".").append(kind));
}

}  // namespace paxledger::kubernetes
