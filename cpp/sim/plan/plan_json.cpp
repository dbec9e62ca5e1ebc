#include "sim/plan/plan_json.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <stdexcept>
#include <utility>

#include "base/json/text.hpp"
#include "sim/plan/plan_members.hpp"

namespace paxledger::sim {

namespace {

using Json = nlohmann::ordered_json;

// Thrown by the reader. The text names the member.
struct Refused : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// --- writing --------------------------------------------------------------------------------

class Writer {
 public:
  // `all`: members that are zero or empty, too.
  explicit Writer(bool all) : all_(all) {}

  template <class Part>
  static Json write(Part part, bool all) {
    Writer writer(all);
    visit(writer, part);
    return std::move(writer.json_);
  }

  template <class Number>
  void number(std::string_view name, Number value, std::uint64_t /*least*/,
              std::uint64_t /*most*/) {
    add(name, value, value == 0);
  }
  void numbers(std::string_view name, const std::vector<std::uint64_t>& values,
               std::uint64_t /*least*/, std::uint64_t /*most*/) {
    add(name, values, values.empty());
  }
  void integer(std::string_view name, std::int64_t value) { add(name, value, value == 0); }
  void flag(std::string_view name, bool value) { add(name, value, !value); }
  void text(std::string_view name, const std::string& value) { add(name, value, value.empty()); }
  void time(std::string_view name, Duration value, Duration unit, std::uint64_t /*least*/,
            std::uint64_t /*most*/) {
    add(name, value / unit, value == Duration::zero());
  }
  template <class Enum>
  void one_of(std::string_view name, Enum value, Enum /*last*/) {
    add(name, to_string(value), false);
  }
  template <class Enum>
  void one_of(std::string_view name, const std::optional<Enum>& value, Enum /*last*/) {
    if (value) add(name, to_string(*value), false);
  }
  void node(std::string_view name, NodeId node) { add(name, node.value(), node == kNobody); }
  void links(std::string_view name, const std::vector<Link>& links) {
    Json pairs = Json::array();
    for (const Link& link : links) pairs.push_back({link.from.value(), link.to.value()});
    add(name, std::move(pairs), links.empty());
  }
  template <class Part>
  void part(std::string_view name, const Part& part) {
    add(name, write(part, all_), false);
  }
  // An empty list is always left out, so that releases without this member can read the plan.
  template <class Part>
  void parts(std::string_view name, const std::vector<Part>& parts) {
    for (const Part& part : parts) json_[std::string(name)].push_back(write(part, all_));
  }
  void script(std::string_view name, const std::vector<TimedFault>& script, std::uint32_t) {
    Json faults = Json::array();
    for (const TimedFault& timed : script) faults.push_back(write(timed, false));
    add(name, std::move(faults), false);
  }

 private:
  template <class Value>
  void add(std::string_view name, Value&& value, bool is_nothing) {
    if (all_ || !is_nothing) json_[std::string(name)] = std::forward<Value>(value);
  }

  bool all_;
  Json json_ = Json::object();
};

// --- reading --------------------------------------------------------------------------------

// Members that the JSON lacks keep their values. Throws Refused.
class Reader {
 public:
  Reader(const Json& json, std::string path, std::uint32_t nodes)
      : json_(json), path_(std::move(path)), nodes_(nodes) {}

  template <class Part>
  static void read(const Json& json, const std::string& path, std::uint32_t nodes, Part& into) {
    if (!json.is_object()) {
      throw Refused((path.empty() ? "the plan" : path) + ": expected an object, found " +
                    json::to_text(json).substr(0, 40));
    }
    Reader reader(json, path, nodes);
    visit(reader, into);
    for (const auto& [name, value] : json.items()) {
      if (!reader.known_.contains(name)) throw Refused(reader.path_of(name) + ": unknown member");
    }
  }

  template <class AnyFault>
  static void read_fault(const Json& json, const std::string& path, std::uint32_t nodes,
                         AnyFault& into) {
    if (!json.contains("kind")) throw Refused(path + ": expected an object with a kind");
    read(json, path, nodes, into);
  }

  template <class Number>
  void number(std::string_view name, Number& into, std::uint64_t least, std::uint64_t most) {
    const Json* value = find(name);
    if (value != nullptr) into = static_cast<Number>(whole(*value, name, least, most));
  }
  void numbers(std::string_view name, std::vector<std::uint64_t>& into, std::uint64_t least,
               std::uint64_t most) {
    const Json* value = find(name);
    if (value == nullptr) return;
    if (!value->is_array()) refuse(name, "a list of numbers", *value);
    for (const Json& each : *value) into.push_back(whole(each, name, least, most));
  }
  void integer(std::string_view name, std::int64_t& into) {
    const Json* value = find(name);
    if (value == nullptr) return;
    if (!value->is_number_integer()) refuse(name, "a whole number", *value);
    // Both would overflow: one when it is read, and the other when its sign is dropped.
    const bool fits = value->is_number_unsigned() ? value->get<std::uint64_t>() <= INT64_MAX
                                                  : value->get<std::int64_t>() != INT64_MIN;
    if (!fits) refuse(name, "a whole number between -2^63 and 2^63", *value);
    into = value->get<std::int64_t>();
  }
  void flag(std::string_view name, bool& into) {
    const Json* value = find(name);
    if (value == nullptr) return;
    if (!value->is_boolean()) refuse(name, "true or false", *value);
    into = value->get<bool>();
  }
  void text(std::string_view name, std::string& into) {
    const Json* value = find(name);
    if (value == nullptr) return;
    if (!value->is_string()) refuse(name, "a text", *value);
    into = value->get<std::string>();
  }
  void time(std::string_view name, Duration& into, Duration unit, std::uint64_t least,
            std::uint64_t most) {
    const Json* value = find(name);
    if (value != nullptr) into = static_cast<std::int64_t>(whole(*value, name, least, most)) * unit;
  }
  // The values of the enumeration up to `last` by their names.
  template <class Enum>
  void one_of(std::string_view name, Enum& into, Enum last) {
    const Json* value = find(name);
    if (value == nullptr) return;
    std::string names;
    for (int i = 0; i <= static_cast<int>(last); ++i) {
      const std::string each(to_string(static_cast<Enum>(i)));
      if (*value == each) {
        into = static_cast<Enum>(i);
        return;
      }
      names += (names.empty() ? "" : ", ") + each;
    }
    refuse(name, "one of " + names, *value);
  }
  template <class Enum>
  void one_of(std::string_view name, std::optional<Enum>& into, Enum last) {
    if (json_.contains(name)) one_of(name, into.emplace(), last);
  }
  void node(std::string_view name, NodeId& into) {
    const Json* value = find(name);
    if (value != nullptr) into = node_of(*value, name);
  }
  void links(std::string_view name, std::vector<Link>& into) {
    const Json* value = find(name);
    if (value == nullptr) return;
    if (!value->is_array()) refuse(name, "a list of pairs of nodes", *value);
    for (const Json& pair : *value) {
      if (!pair.is_array() || pair.size() != 2 || pair[0] == pair[1]) {
        refuse(name, "pairs of two nodes", pair);
      }
      into.push_back({node_of(pair[0], name), node_of(pair[1], name)});
    }
  }
  template <class Part>
  void part(std::string_view name, Part& into) {
    const Json* value = find(name);
    if (value != nullptr) read(*value, path_of(name), nodes_, into);
  }
  template <class Part>
  void parts(std::string_view name, std::vector<Part>& into) {
    const Json* value = find(name);
    if (value == nullptr) return;
    if (!value->is_array()) refuse(name, "a list of objects", *value);
    for (const Json& each : *value) read(each, path_of(name), nodes_, into.emplace_back());
  }
  void script(std::string_view name, std::vector<TimedFault>& into, std::uint32_t nodes);

 private:
  const Json* find(std::string_view name) {
    const auto found = json_.find(*known_.emplace(name).first);
    return found == json_.end() ? nullptr : &*found;
  }
  [[nodiscard]] std::string path_of(std::string_view name) const {
    return (path_.empty() ? "" : path_ + ".") + std::string(name);
  }
  [[noreturn]] void refuse(std::string_view name, const std::string& expected,
                           const Json& found) const {
    throw Refused(path_of(name) + ": expected " + expected + ", found " + json::to_text(found));
  }
  [[nodiscard]] std::uint64_t whole(const Json& value, std::string_view name, std::uint64_t least,
                                    std::uint64_t most) const {
    if (!value.is_number_unsigned()) refuse(name, "a whole number from 0 on", value);
    const auto number = value.get<std::uint64_t>();
    if (number < least || number > most) {
      refuse(name, std::to_string(least) + " to " + std::to_string(most), value);
    }
    return number;
  }
  [[nodiscard]] NodeId node_of(const Json& value, std::string_view name) const {
    return NodeId(static_cast<std::uint32_t>(whole(value, name, 1, nodes_)));
  }

  const Json& json_;
  std::string path_;
  std::uint32_t nodes_;
  std::set<std::string> known_;
};

void check(const Fault& fault, const std::string& path) {
  const FaultKind kind = fault.kind;
  const bool needs_node = kind >= FaultKind::crash && kind < FaultKind::deliver;
  if (needs_node && fault.node == kNobody) {
    throw Refused(path + ".node: " + std::string(to_string(kind)) + " needs a node");
  }
  if (fault.unsynced && kind != FaultKind::crash) {
    throw Refused(path + ".unsynced: only a crash loses what was not synced");
  }
  const LinkEffect& effect = fault.effect;
  if (effect.drop_large_permille == 0 && (effect.above_bytes > 0 || effect.stalls)) {
    throw Refused(path + ".drop_large_permille: expected 1 to 1000 with above_bytes or stalls");
  }
  if (kind == FaultKind::full_disk && fault.amount < 0) {
    throw Refused(path + ".amount: expected 0 bytes or more");
  }
  if (kind == FaultKind::set_voters && (fault.amount < 1 || fault.amount >= 1 << kPlanNodesMax)) {
    throw Refused(path + ".amount: expected a bit for each voter");
  }
  if (kind == FaultKind::install &&
      (fault.amount < kVersionMin.value() || fault.amount > kNextVersion.value())) {
    throw Refused(path + ".amount: expected a version from " + std::to_string(kVersionMin.value()) +
                  " to " + std::to_string(kNextVersion.value()));
  }
  if (kind == FaultKind::clock_rate && std::abs(fault.amount) > World::kClockRatePpmMax) {
    throw Refused(path + ".amount: clocks are at most " + std::to_string(World::kClockRatePpmMax) +
                  " ppm off");
  }
}

void Reader::script(std::string_view name, std::vector<TimedFault>& into, std::uint32_t nodes) {
  const Json* value = find(name);
  if (value == nullptr) return;
  if (!value->is_array()) refuse(name, "a list of faults", *value);
  for (const Json& each : *value) {
    const std::string path = path_of(name) + "[" + std::to_string(into.size()) + "]";
    read_fault(each, path, nodes, into.emplace_back());
    check(into.back().fault, path);
  }
}

void check(const Profile& profile) {
  const Timing& timing = profile.options.timing;
  if (timing.heartbeat_interval >= timing.election_timeout) {
    throw Refused("timing: expected heartbeat_us < election_timeout_us");
  }
  if (2 * timing.batch_wait_max > timing.resend_interval) {
    throw Refused("timing: expected batch_wait_us <= half of resend_us");
  }
  if (profile.network.latency_us_max < profile.network.latency_us_min) {
    throw Refused("network: expected latency_us_min <= latency_us_max");
  }
  if (profile.work.lasting_faults && !profile.work.timed) {
    throw Refused("work.lasting_faults: needs work.timed, which judges that phase");
  }
  for (const SiteProfile& site : profile.network.sites) {
    if (site.round_trips_us.size() != profile.network.sites.size())
      throw Refused("network.sites.round_trips_us: expected one for each site");
  }
}

// Errors: bad_request, with what was refused.
template <class Value, class Read>
Result<Value> parse(std::string_view text, const std::string& what, Value value, const Read& read) {
  const Json json = json::parse<Json>(text);
  if (json.is_discarded()) return Error{ErrorCode::bad_request, what + " is not JSON"};
  try {
    read(json, value);
  } catch (const Refused& refused) {
    return Error{ErrorCode::bad_request, refused.what()};
  }
  return value;
}

}  // namespace

std::string to_json(const Plan& plan) {
  return json::to_text(Writer::write(plan, true));
}

Result<Plan> parse_plan(std::string_view text) {
  Plan usual;
  usual.profile = Profile::usual();
  usual.profile.network.closes = false;  // as in the stored cases that do not name it
  return parse(text, "the plan", std::move(usual), [](const Json& json, Plan& plan) {
    Reader::read(json, "", kPlanNodesMax, plan);
    check(plan.profile);
    auto& segment_bytes = plan.profile.options.disk.segment_bytes;
    segment_bytes -= segment_bytes % storage::kSectorBytes;
  });
}

std::string to_json(const Fault& fault) {
  return json::to_text(Writer::write(fault, false));
}

Result<Fault> parse_fault(std::string_view text, std::uint32_t nodes) {
  return parse(text, "the fault", Fault(), [nodes](const Json& json, Fault& fault) {
    Reader::read_fault(json, "fault", nodes, fault);
    check(fault, "fault");
  });
}

}  // namespace paxledger::sim
