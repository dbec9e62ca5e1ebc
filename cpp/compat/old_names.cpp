#include "compat/old_names.hpp"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>

#include "base/json/text.hpp"

namespace paxledger::compat {
namespace {

struct Renamed {
  const char* old;
  const char* current;
};

// Renamed fields of a node, its peers and its counters.
constexpr std::array<Renamed, 4> kRenamedFields{{{"decided", "chosen"},
                                                 {"abstaining", "non_voting"},
                                                 {"blocks_decided", "blocks_applied"},
                                                 {"commands_decided", "commands_applied"}}};

// None has labels.
constexpr std::array<Renamed, 5> kRenamedMetrics{
    {{"abstaining", "non_voting"},
     {"decided_slot", "chosen_slot"},
     {"held_tickets", "pending_sends"},
     {"blocks_decided_total", "blocks_applied_total"},
     {"commands_decided_total", "commands_applied_total"}}};

void add_old_fields(nlohmann::ordered_json& object) {
  for (const auto& [old, current] : kRenamedFields) {
    if (!object.contains(current)) continue;
    auto value = object[current];  // a copy: adding a field moves the others
    object[old] = std::move(value);
  }
}

}  // namespace

std::string with_old_status_fields(std::string_view json) {
  auto status = json::parse<nlohmann::ordered_json>(json);
  if (!status.is_object()) return std::string(json);
  add_old_fields(status);
  if (status.contains("counters")) add_old_fields(status["counters"]);
  if (status.contains("peers")) {
    for (auto& peer : status["peers"]) add_old_fields(peer);
  }
  return json::to_text(status);
}

std::string with_old_metrics(std::string text) {
  for (const auto& [old, current] : kRenamedMetrics) {
    const std::string sample = fmt::format("\npaxledger_{} ", current);
    const std::size_t found = text.find(sample);
    if (found == std::string::npos) continue;
    const std::size_t value = found + sample.size();
    text += fmt::format(
        "# HELP paxledger_{0} Deprecated: use paxledger_{1}.\n# TYPE paxledger_{0} {2}\n"
        "paxledger_{0} {3}\n",
        old, current, std::string_view(old).ends_with("_total") ? "counter" : "gauge",
        text.substr(value, text.find('\n', value) - value));
  }
  return text;
}

}  // namespace paxledger::compat
