#include "operations/health/bus/bus_words.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "network/config/letters.hpp"
#include "network/config/zeromq_settings.hpp"

namespace paxledger::health {
namespace {

std::string reader_text(const FrontReport::Entry& entry) {
  const bool is_default = entry.resend == config::ZeromqEntry::kResendDefault;
  const std::string resend = is_default ? "" : fmt::format(", resend {}", entry.resend);
  if (!entry.group.empty()) return "group " + config::as_typed(entry.group) + resend;
  return entry.subscriber.empty() ? "-"
                                  : "subscriber " + config::as_typed(entry.subscriber) + resend;
}

// The lag is that of connected readers, so a 0 without any would look like a promise.
std::string reader_lag_text(const FrontReport::Entry& entry) {
  return entry.has_socket({"SUB", "XSUB", "PULL", "REP", "ROUTER"}) ? span_text(entry.lag_s) : "-";
}

std::string entry_state_text(const BusReport& report, const FrontReport& front,
                             const FrontReport::Entry& entry) {
  if (front.state != FrontReport::State::running) return "unknown";
  std::string text = entry.is_paused ? "NOT reading" : std::string(to_string(entry.state));
  if (entry.is_paused || entry.buffered_s >= 1) {
    text += fmt::format(", {} buffered", volume_text(entry.buffered_bytes));
  }
  if (entry.waiting_readers > 0) {
    text += fmt::format(", {} reader{} waiting", entry.waiting_readers,
                        entry.waiting_readers == 1 ? "" : "s");
  }
  if (const kv::GroupStatus* const group = report.group_of(entry)) {
    const std::uint64_t waiting = group->waiting() + group->delayed;
    if (waiting > 0) text += fmt::format(", {} waiting", messages_text(waiting));
    if (group->dead > 0) text += ", " + dead_letters_text(group->dead);
    if (group->is_blocked) text += ", BLOCKED by failures";
  }
  return text;
}

std::string subscriber_state_text(const client::SubscriberStatus& subscriber) {
  using Pruning = client::SubscriberStatus::Pruning;
  std::string text =
      subscriber.holder.empty() ? "away" : "read by " + config::as_typed(subscriber.holder);
  if (subscriber.waiting > 0) text += fmt::format(", {} waiting", subscriber.waiting);
  if (subscriber.is_before_restore) return text + ", from before a restore";
  if (subscriber.pruning == Pruning::unknown) text += ", pruning NOT checked";
  if (subscriber.pruning == Pruning::near) text += ", NEAR the pruning";
  if (subscriber.pruning == Pruning::overtaken) text += ", OVERTAKEN by the pruning";
  return text;
}

// Lists all groups of the topics that have an entry.
nlohmann::ordered_json groups_json(const BusReport& report) {
  using Value = nlohmann::ordered_json;
  Value groups = Value::array();
  for (const kv::TopicStatus& topic : report.topics) {
    const auto serves_it = [&topic](const FrontReport& front) {
      return std::ranges::count(front.entries, topic.name, &FrontReport::Entry::topic) > 0;
    };
    if (std::ranges::none_of(report.fronts, serves_it)) continue;
    for (const kv::GroupStatus& group : topic.groups) {
      const auto age_s = group.oldest_age_s(report.read_at_ms);
      Value& each = groups.emplace_back(Value::object());
      each["topic"] = topic.name;
      each["name"] = group.name;
      each["waiting"] = group.waiting();
      each["held"] = group.held;
      each["delayed"] = group.delayed;
      each["dead"] = group.dead;
      each["blocked"] = group.is_blocked;
      each["oldest_age_s"] = age_s ? Value(*age_s) : Value(nullptr);
    }
  }
  return groups;
}

}  // namespace

std::string span_text(double seconds) {
  if (seconds < 120) return fmt::format("{:.1f} s", seconds);
  if (seconds < 7200) return fmt::format("{:.0f} min", seconds / 60);
  if (seconds < 2 * 86400) return fmt::format("{:.0f} h", seconds / 3600);
  return fmt::format("{:.0f} days", seconds / 86400);
}

std::string volume_text(std::uint64_t bytes) {
  if (bytes < 1 << 10) return fmt::format("{} B", bytes);
  if (bytes >= std::uint64_t{10} << 30)
    return fmt::format("{:.0f} GiB", static_cast<double>(bytes) / (1 << 30));
  const bool is_small = bytes < 1 << 20;
  return fmt::format("{:.0f} {}", static_cast<double>(bytes) / (is_small ? 1 << 10 : 1 << 20),
                     is_small ? "KiB" : "MiB");
}

std::string messages_text(std::uint64_t count) {
  return fmt::format("{} message{}", count, count == 1 ? "" : "s");
}

std::string dead_letters_text(std::uint64_t count) {
  return fmt::format("{} dead letter{}", count, count == 1 ? "" : "s");
}

std::string held_text(const FrontReport::Held& held) {
  return fmt::format("{} ({})", messages_text(held.messages), volume_text(held.bytes));
}

std::string counts_text(const zeromq::Counts& counts) {
  std::string text;
  for (const auto& [name, count] : counts) {
    text += fmt::format("{}{} {}", text.empty() ? "" : ", ", count, config::as_typed(name));
  }
  std::ranges::replace(text, '_', ' ');
  return text;
}

std::string front_label(const FrontReport& front) {
  return "the ZeroMQ front" + (front.http.empty() ? "" : " at " + front.http);
}

Health::Table entry_table(const BusReport& report) {
  Health::Table table{{"ENTRY", "TOPIC", "READER", "CONNECTIONS", "STORED", "DELIVERED", "LAG",
                       "PAUSES", "REFUSED", "STATE"}};
  for (const FrontReport& front : report.fronts) {
    for (const FrontReport::Entry& entry : front.entries) {
      const std::uint64_t refused =
          zeromq::sum_of(entry.refused_messages) + zeromq::sum_of(entry.refused_peers);
      const std::string where = front.http.empty() ? "" : " of " + front.http;
      table.push_back({config::address_as_typed(entry.address) + where,
                       config::as_typed(entry.topic), reader_text(entry),
                       entry.connections.empty() ? "-" : counts_text(entry.connections),
                       std::to_string(entry.stored), std::to_string(entry.delivered),
                       reader_lag_text(entry), std::to_string(entry.pauses),
                       std::to_string(refused), entry_state_text(report, front, entry)});
    }
  }
  return table.size() > 1 ? table : Health::Table();
}

Health::Table subscriber_table(const BusReport& report) {
  Health::Table table{{"SUBSCRIBER", "TOPIC", "BEHIND", "AGE", "STATE"}};
  for (const client::SubscriberStatus& each : report.subscribers) {
    table.push_back({config::as_typed(each.name), config::as_typed(each.topic),
                     fmt::format("{}{}", each.lag, each.is_lag_exact ? "" : "+"),
                     each.age_s ? span_text(*each.age_s) : "-", subscriber_state_text(each)});
  }
  return table.size() > 1 ? table : Health::Table();
}

std::string bus_json(const BusReport& report) {
  using Value = nlohmann::ordered_json;
  Value fronts = Value::array();
  for (const FrontReport& front : report.fronts) {
    Value& each = fronts.emplace_back(Value::object());
    each["state"] = to_string(front.state);
    if (!front.http.empty()) each["http"] = front.http;
    if (!front.error.empty()) each["error"] = front.error;
    each["entries"] = Value::array();
    if (front.has_answered) each.update(json::parse<Value>(front.json()));
  }
  Value subscribers = Value::array();
  for (const client::SubscriberStatus& subscriber : report.subscribers) {
    Value& each = subscribers.emplace_back(Value::object());
    each["topic"] = subscriber.topic;
    each["name"] = subscriber.name;
    each["place"] = subscriber.place.value();
    each["lag"] = subscriber.lag;
    each["lag_exact"] = subscriber.is_lag_exact;
    each["age_s"] = subscriber.age_s ? Value(*subscriber.age_s) : Value(nullptr);
    each["holder"] = subscriber.holder;
    each["waiting"] = subscriber.waiting;
    each["pruning"] = client::to_string(subscriber.pruning);
  }
  Value all = Value::object();
  all["zeromq"] = std::move(fronts);
  all["groups"] = groups_json(report);
  all["subscribers"] = std::move(subscribers);
  return json::to_text(all);
}

}  // namespace paxledger::health
