#include "servers/zeromq/monitor/pages.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <span>

#include "base/bytes.hpp"
#include "base/json/text.hpp"

namespace paxledger::zeromq {
namespace {

using Counts = std::map<std::string, std::uint64_t>;

Counts named_counts(std::span<const std::string_view> names,
                    std::span<const std::uint64_t> counts) {
  Counts named;
  for (std::size_t i = 0; i < names.size(); ++i) named.emplace(names[i], counts[i]);
  return named;
}

std::string_view state_name(EntryState state) {
  return kEntryStateNames.at(static_cast<std::size_t>(state));
}

// Whether the reader of a subscriber is here, and has had all messages. With `resend`, its stored
// place stays behind all the same, and grows old on a quiet topic.
bool is_caught_up(const EntryReport& entry) {
  constexpr double kLagSecondsMax = 10;
  std::uint64_t readers = 0;
  for (const auto& [type, count] : entry.connections) readers += type.ends_with("SUB") ? count : 0;
  return !entry.subscriber.empty() && readers > entry.waiting_readers && entry.delivered > 0 &&
         entry.lag_s < kLagSecondsMax;
}

// --- /status ------------------------------------------------------------------------------------

// The members of a JSON object, or the items of an array.
class JsonList {
 public:
  JsonList& item(std::string_view json) {
    text_.append(text_.empty() ? "" : ",").append(json);
    return *this;
  }
  JsonList& raw(std::string_view name, const std::string& json) {
    return item(json::quoted(name) + ":" + json);
  }
  JsonList& text(std::string_view name, std::string_view value) {
    return raw(name, json::quoted(value));
  }
  JsonList& count(std::string_view name, std::uint64_t value) {
    return raw(name, std::to_string(value));
  }
  JsonList& flag(std::string_view name, bool value) { return raw(name, value ? "true" : "false"); }
  JsonList& seconds(std::string_view name, std::optional<double> value) {
    return raw(name, value ? fmt::format("{:.3f}", *value) : "null");
  }
  JsonList& counts(std::string_view name, const Counts& values) {
    JsonList members;
    for (const auto& [key, value] : values) members.count(key, value);
    return raw(name, members.object());
  }

  [[nodiscard]] std::string object() const { return "{" + text_ + "}"; }
  [[nodiscard]] std::string array() const { return "[" + text_ + "]"; }

 private:
  std::string text_;
};

std::string entry_json(const EntryReport& entry, const DatedReport::EntryAges& ages) {
  JsonList warnings;
  for (const std::string& warning : entry.warnings) warnings.item(json::quoted(warning));
  return JsonList()
      .text("address", entry.address)
      .text("topic", entry.topic)
      .text("group", entry.group)
      .text("subscriber", entry.subscriber)
      .count("resend", entry.resend)
      .flag("caught_up", is_caught_up(entry))
      .text("state", state_name(entry.state))
      .counts("connections", entry.connections)
      .count("waiting_readers", entry.waiting_readers)
      .count("stored", entry.stored)
      .count("delivered", entry.delivered)
      .seconds("lag_s", entry.lag_s)
      .count("buffered_messages", entry.buffered_messages)
      .count("buffered_bytes", entry.buffered_bytes)
      .seconds("buffered_s", entry.buffered_s)
      .flag("paused", entry.is_paused)
      .count("pauses", entry.pauses)
      .counts("refused_messages", named_counts(kMessageRefusalNames, entry.refused_messages))
      .seconds("refused_message_age_s", ages.refused_message_s)
      .counts("refused_peers", named_counts(kPeerRefusalNames, entry.refused_peers))
      .seconds("refused_peer_age_s", ages.refused_peer_s)
      .text("last_refusal", entry.last_refusal)
      .count("gaps", entry.gaps)
      .seconds("gap_age_s", ages.gap_s)
      .raw("warnings", warnings.array())
      .object();
}

// --- /metrics -----------------------------------------------------------------------------------

// The value is spelled as in the metrics of a node, so that a query can join the two by `topic`.
std::string label(std::string_view name, std::string_view value) {
  std::string text = std::string(name) + "=\"";
  for (const char sign : printable(value, value.size())) {
    if (sign == '\\' || sign == '"') text.push_back('\\');
    text.push_back(sign);
  }
  return text + "\"";
}

class MetricsPage {
 public:
  explicit MetricsPage(const std::vector<EntryReport>& entries) : entries_(entries) {}

  void of_front(std::string_view name, std::string_view help, double value) {
    begin(name, help);
    sample("", value);
  }
  void of_entries(std::string_view name, std::string_view help,
                  double (*value)(const EntryReport&)) {
    begin(name, help);
    for (const EntryReport& entry : entries_) sample(labels_of(entry) + "}", value(entry));
  }
  void of_entries_by(std::string_view key, std::string_view name, std::string_view help,
                     Counts (*counts)(const EntryReport&)) {
    begin(name, help);
    for (const EntryReport& entry : entries_) {
      for (const auto& [value, count] : counts(entry)) {
        sample(labels_of(entry) + "," + label(key, value) + "}", static_cast<double>(count));
      }
    }
  }

  [[nodiscard]] std::string take() { return std::move(text_); }

 private:
  static std::string labels_of(const EntryReport& entry) {
    return "{" + label("entry", entry.address) + "," + label("topic", entry.topic);
  }
  void begin(std::string_view name, std::string_view help) {
    name_ = "paxledger_zeromq_" + std::string(name);
    text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name_, help,
                         name.ends_with("_total") ? "counter" : "gauge");
  }
  void sample(const std::string& labels, double value) {
    text_ += fmt::format("{}{} {}\n", name_, labels, value);
  }

  const std::vector<EntryReport>& entries_;
  std::string name_;
  std::string text_;
};

template <auto Member>
double number(const EntryReport& entry) {
  return static_cast<double>(entry.*Member);
}

// A series that vanished with its last connection would look like one that is not scraped.
Counts connections_of_all_types(const EntryReport& entry) {
  Counts counts = entry.connections;
  for (const char* type : {"PUB", "XPUB", "PUSH", "REQ", "DEALER", "SUB", "XSUB", "PULL", "REP"}) {
    counts.try_emplace(type, 0);
  }
  return counts;
}

}  // namespace

std::string status_page(const DatedReport& dated) {
  JsonList entries;
  for (std::size_t i = 0; i < dated.report.entries.size(); ++i) {
    entries.item(entry_json(dated.report.entries[i], dated.ages.at(i)));
  }
  return JsonList()
             .text("version", PAXLEDGER_VERSION)
             .count("pid", static_cast<std::uint64_t>(::getpid()))
             .seconds("uptime_s", dated.uptime_s)
             .flag("stalled", dated.is_stalled)
             .seconds("report_age_s", dated.age_s)
             .text("cluster_problem", dated.report.cluster_problem)
             .raw("entries", entries.array())
             .object() +
         "\n";
}

std::string metrics_page(const DatedReport& dated) {
  using Entry = EntryReport;
  MetricsPage page(dated.report.entries);
  page.of_front("uptime_seconds", "Time since the start of the front.", dated.uptime_s);
  page.of_front("stalled", "Whether the front hangs, so that its other metrics are old.",
                dated.is_stalled ? 1 : 0);
  page.of_front("cluster_problem", "Whether the cluster takes no writes of this front.",
                dated.report.cluster_problem.empty() ? 0 : 1);
  page.of_entries(
      "connecting", "Whether the program of a connect entry does not answer.",
      [](const Entry& entry) { return entry.state == EntryState::connecting ? 1. : 0.; });
  page.of_entries_by("type", "connections", "Open connections, by the program's socket type.",
                     connections_of_all_types);
  page.of_entries("waiting_readers", "Readers that wait until another one has left the subscriber.",
                  number<&Entry::waiting_readers>);
  page.of_entries_by(
      "subscriber", "caught_up", "Whether its reader is here, and has had all messages.",
      [](const Entry& entry) {
        return entry.subscriber.empty() ? Counts()
                                        : Counts{{entry.subscriber, is_caught_up(entry) ? 1 : 0}};
      });
  page.of_entries("stored_messages_total", "Messages that the cluster has confirmed.",
                  number<&Entry::stored>);
  page.of_entries("delivered_messages_total", "Messages sent to readers, once for each reader.",
                  number<&Entry::delivered>);
  page.of_entries("lag_seconds", "Age of the oldest message that a connected reader waits for.",
                  number<&Entry::lag_s>);
  page.of_entries("buffered_bytes", "Bytes that were read, and wait for the cluster.",
                  number<&Entry::buffered_bytes>);
  page.of_entries("buffered_seconds", "How long the oldest of these bytes has waited.",
                  number<&Entry::buffered_s>);
  page.of_entries("paused", "Whether the front has stopped reading, because its buffer is full.",
                  number<&Entry::is_paused>);
  page.of_entries("pauses_total", "Times that the front has stopped reading.",
                  number<&Entry::pauses>);
  page.of_entries_by("reason", "refused_messages_total", "Messages that were not stored.",
                     [](const Entry& entry) {
                       return named_counts(kMessageRefusalNames, entry.refused_messages);
                     });
  page.of_entries_by(
      "reason", "refused_peers_total", "Connections that the front has closed.",
      [](const Entry& entry) { return named_counts(kPeerRefusalNames, entry.refused_peers); });
  page.of_entries("gaps_total", "Times that a reader skipped messages which the history lacked.",
                  number<&Entry::gaps>);
  page.of_entries("warnings", "Warnings that /status has for the entry.",
                  [](const Entry& entry) { return static_cast<double>(entry.warnings.size()); });
  return page.take();
}

std::string subscriber_metrics(const std::vector<client::SubscriberStatus>& all) {
  using Status = client::SubscriberStatus;
  std::string text;
  const auto gauge = [&](std::string_view name, std::string_view help,
                         double (*value)(const Status&)) {
    text += fmt::format("# HELP paxledger_{0} {1}\n# TYPE paxledger_{0} gauge\n", name, help);
    for (const Status& each : all) {
      text += fmt::format("paxledger_{}{{{},{}}} {}\n", name, label("topic", each.topic),
                          label("subscriber", each.name), value(each));
    }
  };
  gauge("subscriber_messages", "Messages after the subscriber's place that the topic still keeps.",
        [](const Status& each) { return static_cast<double>(each.lag); });
  gauge("subscriber_age_seconds", "Age of its next message; 0 if it has none, or that is pruned.",
        [](const Status& each) { return each.age_s.value_or(0); });
  gauge("subscriber_readers", "Its reader, and those that wait for the name.",
        [](const Status& each) {
          return (each.holder.empty() ? 0 : 1) + static_cast<double>(each.waiting);
        });
  gauge("subscriber_pruning", "1 if the pruning is near its place, 2 if past it, and 3 if unknown.",
        [](const Status& each) { return static_cast<double>(each.pruning); });
  return text;
}

}  // namespace paxledger::zeromq
