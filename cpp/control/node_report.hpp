// Reads what a node answers to `status` (docs/reference/http.md). Nodes of other releases answer
// more or less, so a field that is missing or has another type counts as unknown.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

namespace paxledger::control {

using NodeReport = nlohmann::ordered_json;
using NodeReports = std::map<std::uint32_t, NodeReport>;  // by the id of the node

template <class Value>
[[nodiscard]] std::optional<Value> reported(const NodeReport& json, const char* name) {
  if (!json.contains(name) || json.at(name).is_null()) return std::nullopt;
  try {
    return std::optional<Value>(std::in_place, json.at(name).get<Value>());
  } catch (const NodeReport::exception&) {
    return std::nullopt;
  }
}

[[nodiscard]] inline bool says(const NodeReport& json, const char* name) {
  return reported<bool>(json, name).value_or(false);
}

[[nodiscard]] inline std::uint64_t number_in(const NodeReport& json, const char* name) {
  return reported<std::uint64_t>(json, name).value_or(0);
}

[[nodiscard]] inline std::uint32_t id_in(const NodeReport& json, const char* name) {
  return reported<std::uint32_t>(json, name).value_or(0);
}

[[nodiscard]] inline std::string text_in(const NodeReport& json, const char* name) {
  return reported<std::string>(json, name).value_or("");
}

[[nodiscard]] inline NodeReport object_in(const NodeReport& json, const char* name) {
  return reported<NodeReport>(json, name).value_or(NodeReport::object());
}

template <class Value = NodeReport>
[[nodiscard]] std::vector<Value> list_in(const NodeReport& json, const char* name) {
  return reported<std::vector<Value>>(json, name).value_or(std::vector<Value>());
}

}  // namespace paxledger::control
