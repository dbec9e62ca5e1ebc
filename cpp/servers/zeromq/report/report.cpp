#include "servers/zeromq/report/report.hpp"

#include <algorithm>
#include <cmath>
#include <concepts>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <utility>

#include "base/json/numbers.hpp"
#include "base/json/text.hpp"

namespace paxledger::zeromq {

// --- The names of the fields, for both directions -----------------------------------------------

namespace {

void each_entry_field(auto& entry, const auto& field) {
  field("address", entry.address);
  field("topic", entry.topic);
  field("group", entry.group);
  field("subscriber", entry.subscriber);
  field("resend", entry.resend);
  field("serves_workers", entry.serves_workers);
  field("curve", entry.has_curve);
  field("state", entry.state);
  field("connections", entry.connections);
  field("waiting_readers", entry.waiting_readers);
  field("lost_links", entry.lost_links);
  field("circles", entry.circles);
  field("stored", entry.stored);
  field("delivered", entry.delivered);
  field("lag_s", entry.lag_s);
  field("buffered_messages", entry.buffered_messages);
  field("buffered_bytes", entry.buffered_bytes);
  field("buffered_s", entry.buffered_s);
  field("paused", entry.is_paused);
  field("pauses", entry.pauses);
  field("damaged_messages", entry.damaged_messages);
  field("refused_messages", entry.refused_messages);
  field("refused_message_age_s", entry.refused_message_age_s);
  field("refused_peers", entry.refused_peers);
  field("refused_peer_age_s", entry.refused_peer_age_s);
  field("last_refusal", entry.last_refusal);
  field("gaps", entry.gaps);
  field("gap_age_s", entry.gap_age_s);
  field("warnings", entry.warnings);
}

void each_report_field(auto& report, const auto& field) {
  field("version", report.version);
  field("pid", report.pid);
  field("uptime_s", report.uptime_s);
  field("stalled", report.is_stalled);
  field("report_age_s", report.age_s);
  field("cluster_problem", report.cluster_problem);
  field("journal_dir", report.journal_dir);
  field("journal_bytes", report.journal_bytes);
  field("journal_bytes_max", report.journal_bytes_max);
  field("journal_problem", report.journal_problem);
  field("reloads", report.reloads);
  field("reload_problem", report.reload_problem);
  field("entries", report.entries);
}

// --- Writing ------------------------------------------------------------------------------------

struct FieldWriter {
  void operator()(const char* name, const auto& value) const { object[name] = value; }
  void operator()(const char* name, EntryState state) const { object[name] = to_string(state); }
  void operator()(const char* name, double seconds) const {
    object[name] = std::round(seconds * 1000) / 1000;
  }
  void operator()(const char* name, const std::optional<double>& seconds) const {
    object[name] = nullptr;
    if (seconds) (*this)(name, *seconds);
  }

  nlohmann::ordered_json& object;
};

// --- Reading ------------------------------------------------------------------------------------

// These throw if the value has another type.
void read_value(const nlohmann::json& value, auto& target) {
  value.get_to(target);
}

void read_value(const nlohmann::json& value, bool& target) {
  value.get_to(target);
}

template <std::integral Integer>
void read_value(const nlohmann::json& value, Integer& target) {
  const auto number = json::to_unsigned<std::uint64_t>(value);
  if (!number || !std::in_range<Integer>(*number)) throw std::range_error("not a count");
  target = static_cast<Integer>(*number);
}

void read_value(const nlohmann::json& value, std::optional<double>& target) {
  if (!value.is_null()) target = value.get<double>();
}

void read_value(const nlohmann::json& value, EntryState& target) {
  const auto name = value.get<std::string>();
  target = EntryState::unknown;
  for (std::size_t i = 0; i < kEntryStateNames.size(); ++i) {
    if (kEntryStateNames.at(i) == name) target = static_cast<EntryState>(i);
  }
}

void read_value(const nlohmann::json& value, Counts& target) {
  for (const auto& [name, member] : value.get_ref<const nlohmann::json::object_t&>()) {
    std::uint64_t count = 0;
    read_value(member, count);
    if (count > 0) target.emplace(name, count);
  }
}

struct FieldReader {
  void operator()(const char* name, auto& target) const {
    if (const auto found = object.find(name); found != object.end()) {
      read_value(found->second, target);
    }
  }

  const nlohmann::json::object_t& object;
};

}  // namespace

// The library finds the next four by their names.
void to_json(nlohmann::ordered_json& object, const EntryReport& entry) {
  each_entry_field(entry, FieldWriter{object});
  object["refused_messages"] = with_zeros(entry.refused_messages, kMessageRefusalNames);
  object["refused_peers"] = with_zeros(entry.refused_peers, kPeerRefusalNames);
  object["caught_up"] = entry.is_caught_up();
}

void to_json(nlohmann::ordered_json& object, const Report& report) {
  each_report_field(report, FieldWriter{object});
}

void from_json(const nlohmann::json& object, EntryReport& entry) {
  each_entry_field(entry, FieldReader{object.get_ref<const nlohmann::json::object_t&>()});
}

void from_json(const nlohmann::json& object, Report& report) {
  each_report_field(report, FieldReader{object.get_ref<const nlohmann::json::object_t&>()});
}

std::string Report::json() const {
  return json::to_text(nlohmann::ordered_json(*this));
}

// An ordered_json would copy its members while it grows, and a deeply nested one by recursion.
std::optional<Report> Report::parse(std::string_view text) {
  const auto object = json::parse<nlohmann::json>(text);
  if (!object.contains("entries")) return std::nullopt;
  try {
    return object.get<Report>();
  } catch (const std::exception&) {
    return std::nullopt;
  }
}

// --- What follows from the fields ---------------------------------------------------------------

std::uint64_t sum_of(const Counts& counts) {
  std::uint64_t sum = 0;
  for (const auto& [name, count] : counts) sum += count;
  return sum;
}

Counts with_zeros(Counts counts, std::span<const std::string_view> names) {
  for (const std::string_view name : names) counts.try_emplace(std::string(name), 0);
  return counts;
}

bool EntryReport::has_socket(std::initializer_list<const char*> types) const {
  return std::ranges::any_of(types,
                             [this](const char* type) { return connections.contains(type); });
}

bool EntryReport::is_caught_up() const {
  constexpr double kLagSecondsMax = 10;
  std::uint64_t readers = 0;
  for (const auto& [type, count] : connections) readers += type.ends_with("SUB") ? count : 0;
  return !subscriber.empty() && readers > waiting_readers && delivered > 0 &&
         lag_s < kLagSecondsMax;
}

Report::Held Report::held() const {
  Held all;
  for (const EntryReport& entry : entries) {
    all.messages += entry.buffered_messages;
    all.bytes += entry.buffered_bytes;
    all.oldest_s = std::max(all.oldest_s, entry.buffered_s);
  }
  return all;
}

}  // namespace paxledger::zeromq
