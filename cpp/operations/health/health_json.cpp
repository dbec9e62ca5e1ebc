// The verdict's input and output as JSON, for Python and for `status -o json`.
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json/text.hpp"
#include "operations/health/health.hpp"

namespace paxledger::health {
namespace {

using Json = nlohmann::ordered_json;

template <class Value>
Json value_or_null(const std::optional<Value>& value) {
  return value ? Json(*value) : Json(nullptr);
}

std::string text_member(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

}  // namespace

Health assess(std::string_view reports, WallTime now) {
  const Json list = json::parse<Json>(reports);
  std::vector<NodeReport> parsed;
  if (!list.is_array()) return assess(parsed, now);
  for (const Json& each : list) {
    NodeReport report{client::NodeStatus::parse(json::to_text(each))};
    report.is_reachable = each.contains("height");
    report.process = text_member(each, "process");
    report.etcd_front = text_member(each, "etcd_front");
    report.is_joining = each.contains("joining") && each["joining"] == true;
    parsed.push_back(std::move(report));
  }
  return assess(parsed, now);
}

std::string to_json(const Health& health) {
  Json json;
  json["takes_writes"] = value_or_null(health.takes_writes);
  json["survives"] = health.survives;
  json["voters"] = health.voters;
  json["cluster_version"] =
      health.cluster_version > 0 ? Json(health.cluster_version) : Json(nullptr);
  json["history_copies"] = value_or_null(health.upkeep.history_copies);
  json["history_since"] = value_or_null(health.upkeep.history_since);
  json["last_backup"] = value_or_null(health.upkeep.last_backup);
  json["upkeep"] = Json::array();
  for (const auto& [topic, text] : health.upkeep.lines) {
    json["upkeep"].push_back({{"topic", topic}, {"text", text}});
  }
  if (!health.bus.json.empty()) json.update(json::parse<Json>(health.bus.json));
  json["attention"] = Json::array();
  for (const auto& [kind, node, text] : health.attention) {
    json["attention"].push_back({{"kind", kind}, {"node", node}, {"text", text}});
  }
  json["summary"] = health.summary();
  return json::to_text(json);
}

}  // namespace paxledger::health
