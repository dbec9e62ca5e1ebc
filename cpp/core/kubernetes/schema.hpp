// The fields of Kubernetes' built-in kinds (docs/decisions/0059).
//
// schema_rows.inc has a row for each message:
//
//   row   = message { " " number ":" name ":" shape type }
//   type  = message | "string" | "bytes" | "int" | "bool" | "time" | "quantity" | "intorstring"
//         | "json"
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

namespace paxledger::kubernetes {

struct FieldSchema {
  enum class Shape : char { single = '=', single_unless_zero = '?', list = '*', map = '%' };

  std::string_view name;  // Without one, its fields are shown as those of the outer message.
  Shape shape = Shape::single;
  std::string_view type;  // For a map, this is the type of the values.
};

using MessageSchema = std::map<std::uint64_t, FieldSchema>;

// Takes a name such as "apps/v1.Deployment". An unknown message has no fields.
[[nodiscard]] const MessageSchema& schema_of(std::string_view message);
[[nodiscard]] const MessageSchema& schema_of(std::string_view api_version, std::string_view kind);

}  // namespace paxledger::kubernetes
