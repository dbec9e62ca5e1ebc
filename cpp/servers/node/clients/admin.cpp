#include "servers/node/clients/admin.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "base/try.hpp"

namespace paxledger::node {
namespace {

using Json = nlohmann::ordered_json;

constexpr double kDelayMillisecondsMax = 60'000;

Error bad(std::string text) {
  return Error{ErrorCode::bad_request, "fault: " + std::move(text)};
}

// One member of a fault request. Its target says what it must be.
struct FaultMember {
  const std::string& key;
  const Json& value;

  Result<void> read(bool& flag) const {
    if (!value.is_boolean()) return expected("true or false");
    flag = value.get<bool>();
    return {};
  }
  Result<void> read(std::uint32_t& ppm) const {
    if (!is_up_to(1)) return expected("a probability from 0 to 1");
    ppm = net::parts_per_million(value.get<double>());
    return {};
  }
  Result<void> read(Duration& delay) const {
    if (!is_up_to(kDelayMillisecondsMax)) return expected("milliseconds from 0 to 60000");
    delay = std::chrono::duration_cast<Duration>(
        std::chrono::duration<double, std::milli>(value.get<double>()));
    return {};
  }
  Result<void> read_bytes(std::size_t& bytes) const {
    if (!value.is_number_unsigned() || value == 0) return expected("a size of 1 or more bytes");
    bytes = value.get<std::size_t>();
    return {};
  }
  Result<void> read(NodeId& peer, const std::vector<NodeId>& peers) const {
    std::string ids;
    for (const NodeId each : peers) {
      peer = each;
      if (value.is_number_integer() && value == each.value()) return {};
      ids += (ids.empty() ? "" : ", ") + std::to_string(each.value());
    }
    return expected("another node's id: " + (ids.empty() ? "there is none" : ids));
  }
  Result<void> read(FaultRequest& request, const std::vector<NodeId>& peers) const {
    if (key == "heal") return read(request.heal);
    if (key == "peer") return read(request.peer, peers);
    if (key == "block") return read(request.fault.blocked);
    if (key == "block_incoming") return read(request.fault.blocked_incoming);
    if (key == "drop") return read(request.fault.drop_ppm);
    if (key == "duplicate") return read(request.fault.duplicate_ppm);
    if (key == "reorder") return read(request.fault.reorder_ppm);
    if (key == "delay_ms") return read(request.fault.delay);
    if (key == "jitter_ms") return read(request.fault.jitter);
    if (key == "drop_large") return read(request.fault.drop_large_ppm);
    if (key == "above_bytes") return read_bytes(request.fault.above_bytes);
    return bad("found the unknown key \"" + key +
               "\", expected heal, or peer with block, block_incoming, drop, duplicate, reorder, "
               "delay_ms, jitter_ms, drop_large and above_bytes");
  }

  [[nodiscard]] bool is_up_to(double most) const {
    return value.is_number() && value.get<double>() >= 0 && value.get<double>() <= most;
  }
  [[nodiscard]] Error expected(const std::string& what) const {
    return bad("found " + json::to_text(value) + " for \"" + key + "\", expected " + what);
  }
};

double probability_of(std::uint32_t ppm) {
  return static_cast<double>(ppm) / 1e6;
}

double milliseconds_of(Duration duration) {
  return std::chrono::duration<double, std::milli>(duration).count();
}

}  // namespace

Result<FaultRequest> parse_fault_request(std::string_view json, const std::vector<NodeId>& peers) {
  // Deep nesting in megabytes would take the event loop seconds.
  constexpr std::size_t kFaultBytesMax = 4096;
  if (json.size() > kFaultBytesMax) return bad("expected a JSON object of at most 4096 bytes");
  const Json request = json::parse<Json>(json);
  if (!request.is_object())
    return bad("expected a JSON object such as {\"peer\": 2, \"block\": true}");
  FaultRequest result;
  for (const auto& [key, value] : request.items()) {
    RETURN_IF_ERROR(FaultMember{key, value}.read(result, peers));
  }
  if (result.heal && request.size() > 1) return bad("found keys beside heal, expected it alone");
  if (!result.heal && result.peer == kNobody)
    return bad("found neither heal nor peer, expected one");
  if (request.contains("drop_large") != request.contains("above_bytes"))
    return bad("found one of drop_large and above_bytes, expected both or neither");
  if (result.fault.drop_large_ppm == 0) result.fault.above_bytes = 0;
  return result;
}

Result<std::pair<Epoch, std::vector<NodeId>>> parse_voters(std::string_view json) {
  constexpr std::size_t kVotersMax = 64;
  const Error expected{ErrorCode::bad_request,
                       "voters: expected an object such as {\"epoch\": 1, \"voters\": [1, 2, 3]}"};
  if (json.size() > 4096) return expected;
  const Json request = json::parse<Json>(json);
  if (!request.is_object()) return expected;
  const Json epoch = request.value("epoch", Json());
  const Json list = request.value("voters", Json());
  if (!epoch.is_number_unsigned() || epoch > UINT32_MAX) return expected;
  if (!list.is_array() || list.size() > kVotersMax) return expected;
  std::vector<NodeId> voters;
  for (const Json& each : list) {
    if (!each.is_number_unsigned() || each > UINT32_MAX || each == 0) return expected;
    voters.emplace_back(each.get<std::uint32_t>());
  }
  return std::pair(Epoch(epoch.get<std::uint32_t>()), std::move(voters));
}

Result<NodeId> parse_lead(std::string_view json) {
  const Error expected{ErrorCode::bad_request, "lead: expected an object such as {\"node\": 3}"};
  if (json.size() > 4096) return expected;
  const Json request = json::parse<Json>(json);
  if (!request.is_object()) return expected;
  const Json node = request.value("node", Json());
  if (!node.is_number_unsigned() || node > UINT32_MAX) return expected;
  return NodeId(node.get<std::uint32_t>());
}

std::string settings_json(const std::string& yaml) {
  return json::to_text(Json{{"yaml", yaml}});
}

std::string faults_json(const std::map<NodeId, net::LinkFault>& faults) {
  Json list = Json::array();
  for (const auto& [peer, fault] : faults) {
    if (fault.is_none()) continue;
    Json json;
    json["peer"] = peer.value();
    json["block"] = fault.blocked;
    json["block_incoming"] = fault.blocked_incoming;
    json["drop"] = probability_of(fault.drop_ppm);
    json["delay_ms"] = milliseconds_of(fault.delay);
    json["jitter_ms"] = milliseconds_of(fault.jitter);
    json["duplicate"] = probability_of(fault.duplicate_ppm);
    json["reorder"] = probability_of(fault.reorder_ppm);
    if (fault.drop_large_ppm > 0) {
      json["drop_large"] = probability_of(fault.drop_large_ppm);
      json["above_bytes"] = fault.above_bytes;
    }
    list.push_back(std::move(json));
  }
  return json::to_text(Json{{"faults", std::move(list)}});
}

std::string verify_json(const storage::VerifyReport& report, const RepairProgress& repair) {
  Json json;
  json["ok"] = report.intact() && !repair.under_way;
  json["state"] = repair.under_way ? "repairing" : "intact";
  if (!report.intact()) json["state"] = "damaged";
  json["files"] = report.files;
  json["blocks"] = report.blocks;
  json["bytes"] = report.bytes;
  json["first_block"] = report.first.value();
  json["height"] = report.height.value();
  json["head"] = report.hash.hex();
  json["problems"] = Json::array();
  for (const storage::Problem& problem : report.problems) {
    json["problems"].push_back({{"file", problem.file},
                                {"offset", problem.offset},
                                {"height", problem.height.value()},
                                {"text", problem.text}});
  }
  json["notes"] = report.notes;
  json["repairing"] = repair.under_way || repair.begins;
  json["repair"] = nullptr;
  if (repair.under_way) {
    json["repair"] = {{"from", repair.from.value()},
                      {"restored", repair.restored.value()},
                      {"through", repair.through.value()},
                      {"reason", repair.reason}};
  }
  return json::to_text(json);
}

}  // namespace paxledger::node
