// The fields of Kubernetes' built-in kinds (docs/decisions/0059).
//
// kubernetes_fields.inc has a row for each message:
//
//   row   = message { " " number ":" name ":" shape type }
//   type  = message | "string" | "bytes" | "int" | "bool" | "time" | "quantity" | "intorstring"
//         | "json"
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

namespace paxledger::value_diff {

struct FieldSchema {
  enum class Shape : char { single = '=', single_unless_zero = '?', list = '*', map = '%' };

  std::string_view name;  // empty: its fields are shown as those of the outer message
  Shape shape = Shape::single;
  std::string_view type;  // of a map, that of the values
};

using MessageSchema = std::map<std::uint64_t, FieldSchema>;

// For a name such as "apps/v1.Deployment". An unknown message has no fields.
[[nodiscard]] const MessageSchema& schema_of(std::string_view message);

}  // namespace paxledger::value_diff
