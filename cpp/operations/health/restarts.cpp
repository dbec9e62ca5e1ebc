#include "operations/health/restarts.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "operations/health/advice.hpp"
#include "operations/health/bus/bus_words.hpp"

namespace paxledger::health {
namespace {

std::string restarts_line(const Restarts& process) {
  return fmt::format("{}: {} restart{}; it last ended {} ago, with {}{}", process.label,
                     process.count, process.count == 1 ? "" : "s",
                     span_text(process.last_end_age_s), process.last_end,
                     process.is_waiting ? ", and starts again soon" : "");
}

}  // namespace

void assess_restarts(const std::vector<Restarts>& processes, Health& health) {
  for (const Restarts& process : processes) {
    if (process.last_end.empty()) continue;
    health.upkeep.lines.push_back({"restarts", restarts_line(process)});
    if (!process.keeps_crashing) continue;
    // The advice puts the name of a node before the text.
    const std::string subject = process.node == 0 ? process.label + " " : "";
    health.attention.push_back(
        {"crashing", process.node,
         fmt::format("{}keeps crashing with {}, see {}", subject, process.last_end, process.log)});
    advise(health, true);
  }
}

std::string restarts_json(const std::vector<Restarts>& processes) {
  auto list = nlohmann::ordered_json::array();
  for (const Restarts& process : processes) {
    auto& item = list.emplace_back();
    item["process"] = process.name;
    item["count"] = process.count;
    item["supervised"] = process.is_supervised;
    item["waiting"] = process.is_waiting;
    if (process.last_end.empty()) continue;
    item["last_end"] = process.last_end;
    item["last_end_age_s"] = process.last_end_age_s;
  }
  return json::to_text(list);
}

}  // namespace paxledger::health
