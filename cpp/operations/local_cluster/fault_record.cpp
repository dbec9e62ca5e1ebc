#include "operations/local_cluster/fault_record.hpp"

#include <fmt/format.h>

#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <stdexcept>

#include "base/json/numbers.hpp"
#include "base/json/text.hpp"
#include "base/os/replace_file.hpp"

namespace paxledger::local_cluster {
namespace {

using Json = nlohmann::ordered_json;

constexpr double kDelayMillisecondsMax = 60'000;

Json link_json(const LinkFaultSetting& fault) {
  Json json{{"from", fault.from.value()},   {"to", fault.to.value()},
            {"block", fault.block},         {"drop", fault.drop},
            {"delay_ms", fault.delay_ms},   {"jitter_ms", fault.jitter_ms},
            {"duplicate", fault.duplicate}, {"reorder", fault.reorder}};
  // Nodes before version 0.6.0 refuse these keys, so only a fault that needs them has them.
  if (fault.drop_large > 0) {
    json["drop_large"] = fault.drop_large;
    json["above_bytes"] = fault.above_bytes;
  }
  return json;
}

NodeId recorded_node(const Json& value) {
  const auto id = json::to_unsigned<std::uint32_t>(value);
  if (!id) throw std::invalid_argument("a node must be a number from 0 to 2^32 - 1");
  return NodeId(*id);
}

LinkFaultSetting link_of(const Json& json) {
  LinkFaultSetting fault;
  fault.from = recorded_node(json.at("from"));
  fault.to = recorded_node(json.at("to"));
  fault.block = json.at("block").get<bool>();
  fault.drop = json.at("drop").get<double>();
  fault.delay_ms = json.at("delay_ms").get<double>();
  fault.jitter_ms = json.at("jitter_ms").get<double>();
  fault.duplicate = json.at("duplicate").get<double>();
  fault.reorder = json.at("reorder").get<double>();
  fault.drop_large = json.value("drop_large", 0.0);
  fault.above_bytes = json.value("above_bytes", std::uint64_t{0});
  return fault;
}

}  // namespace

bool LinkFaultSetting::is_clear() const {
  return !block && drop == 0 && delay_ms == 0 && jitter_ms == 0 && duplicate == 0 && reorder == 0 &&
         drop_large == 0;
}

std::string LinkFaultSetting::text() const {
  std::string text;
  const auto add = [&](const std::string& part) { text += (text.empty() ? "" : ", ") + part; };
  if (block) add("blocked");
  if (drop > 0) add(fmt::format("drop {:g} %", drop * 100));
  if (drop_large > 0) add(fmt::format("drop {:g} % above {} B", drop_large * 100, above_bytes));
  if (jitter_ms > 0) {
    add(fmt::format("delay {:g} ms + up to {:g} ms", delay_ms, jitter_ms));
  } else if (delay_ms > 0) {
    add(fmt::format("delay {:g} ms", delay_ms));
  }
  if (duplicate > 0) add(fmt::format("duplicate {:g} %", duplicate * 100));
  if (reorder > 0) add(fmt::format("reorder {:g} %", reorder * 100));
  return text.empty() ? "clear" : text;
}

std::string LinkFaultSetting::admin_argument() const {
  Json json = link_json(*this);
  json.erase("from");
  json.erase("to");
  json["peer"] = to.value();
  return json::to_text(json);
}

Result<void> check(const LinkFaultSetting& fault) {
  const auto invalid = [](const char* name, double value, const char* expected) {
    return Error{ErrorCode::bad_request,
                 fmt::format("invalid {} {:g}: expected {}", name, value, expected)};
  };
  if (fault.from == fault.to) {
    return Error{ErrorCode::bad_request, "invalid link: expected two different nodes"};
  }
  for (const auto& [name, value] :
       {std::pair{"drop", fault.drop}, std::pair{"duplicate", fault.duplicate},
        std::pair{"reorder", fault.reorder}, std::pair{"drop_large", fault.drop_large}}) {
    if (!(value >= 0 && value <= 1)) return invalid(name, value, "a probability from 0 to 1");
  }
  if (fault.drop_large > 0 && fault.above_bytes == 0) {
    return invalid("above_bytes", 0, "a size of 1 or more bytes");
  }
  for (const auto& [name, value] :
       {std::pair{"delay", fault.delay_ms}, std::pair{"jitter", fault.jitter_ms}}) {
    if (!(value >= 0 && value <= kDelayMillisecondsMax)) {
      return invalid(name, value, "0 to 60,000 ms");
    }
  }
  return {};
}

void FaultRecord::remove_link(const LinkFaultSetting& fault) {
  std::erase_if(links, [&](const LinkFaultSetting& old) {
    return old.from == fault.from && old.to == fault.to;
  });
}

void FaultRecord::set_link(const LinkFaultSetting& fault) {
  remove_link(fault);
  links.push_back(fault);
}

void FaultRecord::set_running(NodeId node) {
  killed.erase(node);
  std::erase_if(
      links, [&](const LinkFaultSetting& fault) { return fault.from == node && fault.is_clear(); });
}

std::string to_json(const FaultRecord& record) {
  Json json{{"links", Json::array()}, {"killed", Json::array()}};
  for (const LinkFaultSetting& fault : record.links) json["links"].push_back(link_json(fault));
  for (const NodeId node : record.killed) json["killed"].push_back(node.value());
  return json::to_text(json, 2) + "\n";
}

Result<FaultRecord> read_fault_record(const std::filesystem::path& file) {
  FaultRecord record;
  std::ifstream in(file, std::ios::binary);
  if (!in) return record;
  // Parsing throws if the file cannot be read, or if a member is missing or wrong.
  try {
    const Json json =
        json::parse_or_throw<Json>(std::string(std::istreambuf_iterator<char>(in), {}));
    for (const Json& link : json.at("links")) record.set_link(link_of(link));
    for (const Json& id : json.at("killed")) record.killed.insert(recorded_node(id));
  } catch (const std::exception& error) {
    return Error{ErrorCode::damaged, fmt::format("invalid {}: {}", file.string(), error.what())};
  }
  return record;
}

Result<void> write_fault_record(const std::filesystem::path& file, const FaultRecord& record) {
  if (!record.empty()) return os::replace_file(file, to_json(record), {.sync = os::Sync::nothing});
  std::error_code error;
  // A read-only disk refuses to remove even a file that does not exist.
  if (std::filesystem::exists(file, error)) std::filesystem::remove(file, error);
  if (error) return Error{ErrorCode::io, "cannot remove " + file.string() + ": " + error.message()};
  return {};
}

}  // namespace paxledger::local_cluster
