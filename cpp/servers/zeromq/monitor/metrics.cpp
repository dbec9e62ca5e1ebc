#include "servers/zeromq/monitor/metrics.hpp"

#include <functional>

#include "base/bytes.hpp"
#include "network/net/metrics/metrics_text.hpp"

namespace paxledger::zeromq {
namespace {

using net::MetricsText;

// A series that vanished with its last connection would look like one that is not scraped.
constexpr auto kServedSocketTypes = std::to_array<std::string_view>(
    {"PUB", "XPUB", "PUSH", "REQ", "DEALER", "SUB", "XSUB", "PULL", "REP", "ROUTER"});

// The value is spelled as in the metrics of a node, so that a query can join the two by `topic`.
MetricsText::Label label(std::string_view name, std::string_view value) {
  return {name, printable(value, value.size())};
}

// Writes families that have samples for each entry. A name that ends in _total is a counter.
class EntryMetrics {
 public:
  EntryMetrics(MetricsText& text, const std::vector<EntryReport>& entries)
      : text_(text), entries_(entries) {}

  void add(std::string_view name, std::string_view help, const auto& value) {
    begin(name, help);
    for (const EntryReport& entry : entries_) {
      text_.sample({label("entry", entry.address), label("topic", entry.topic)},
                   std::invoke(value, entry));
    }
  }
  void add_by(std::string_view key, std::string_view name, std::string_view help,
              Counts (*counts)(const EntryReport&)) {
    begin(name, help);
    for (const EntryReport& entry : entries_) {
      for (const auto& [value, count] : counts(entry)) {
        text_.sample(
            {label("entry", entry.address), label("topic", entry.topic), label(key, value)}, count);
      }
    }
  }

 private:
  void begin(std::string_view name, std::string_view help) {
    if (name.ends_with("_total")) {
      text_.begin_counter(name, help);
    } else {
      text_.begin_gauge(name, help);
    }
  }

  MetricsText& text_;
  const std::vector<EntryReport>& entries_;
};

}  // namespace

std::string front_metrics(const Report& report) {
  MetricsText text("paxledger_zeromq_");
  text.gauge("uptime_seconds", "Time since the start of the front.", report.uptime_s);
  text.gauge("stalled", "Whether the front hangs, so that its other metrics are old.",
             report.is_stalled);
  text.gauge("cluster_problem", "Whether the cluster takes no writes of this front.",
             !report.cluster_problem.empty());
  text.gauge("journal_bytes", "Size of the journal's files.", report.journal_bytes);
  text.gauge("journal_problem", "Whether the journal cannot be written, or was damaged.",
             !report.journal_problem.empty());
  text.gauge("reload_problem", "Whether the front has refused its last new settings.",
             !report.reload_problem.empty());
  EntryMetrics each(text, report.entries);
  each.add("connecting", "Whether the program of a connect entry does not answer.",
           [](const EntryReport& entry) { return entry.state == EntryState::connecting; });
  each.add_by(
      "type", "connections", "Open connections, by the program's socket type.",
      [](const EntryReport& entry) { return with_zeros(entry.connections, kServedSocketTypes); });
  each.add("waiting_readers", "Readers that wait until another one has left the subscriber.",
           &EntryReport::waiting_readers);
  each.add_by("subscriber", "caught_up", "Whether its reader is here, and has had all messages.",
              [](const EntryReport& entry) {
                if (entry.subscriber.empty()) return Counts();
                return Counts{{entry.subscriber, entry.is_caught_up() ? 1 : 0}};
              });
  each.add("stored_messages_total", "Messages that the cluster has confirmed.",
           &EntryReport::stored);
  each.add("delivered_messages_total", "Messages sent to readers, once for each reader.",
           &EntryReport::delivered);
  each.add("lag_seconds", "Age of the oldest message that a connected reader waits for.",
           &EntryReport::lag_s);
  each.add("buffered_bytes", "Bytes that were read, and wait for the cluster.",
           &EntryReport::buffered_bytes);
  each.add("buffered_seconds", "How long the oldest of these bytes has waited.",
           &EntryReport::buffered_s);
  each.add("paused", "Whether the front has stopped reading, because its journal is full.",
           &EntryReport::is_paused);
  each.add("pauses_total", "Times that the front has stopped reading.", &EntryReport::pauses);
  each.add_by("reason", "refused_messages_total", "Messages that were not stored.",
              [](const EntryReport& entry) {
                return with_zeros(entry.refused_messages, kMessageRefusalNames);
              });
  each.add_by(
      "reason", "refused_peers_total", "Connections that the front has closed.",
      [](const EntryReport& entry) { return with_zeros(entry.refused_peers, kPeerRefusalNames); });
  each.add("gaps_total", "Times that a reader skipped messages which the history lacked.",
           &EntryReport::gaps);
  each.add("circles", "Connections of readers in a row that have finished no message.",
           &EntryReport::circles);
  each.add("lost_links_total", "Readers that were given up, because their machine was silent.",
           &EntryReport::lost_links);
  each.add("warnings", "Warnings that /status has for the entry.",
           [](const EntryReport& entry) { return entry.warnings.size(); });
  return text.take();
}

std::string subscriber_metrics(const std::vector<client::SubscriberStatus>& all) {
  using Status = client::SubscriberStatus;
  MetricsText text("paxledger_subscriber_");
  const auto gauge = [&](std::string_view name, std::string_view help, const auto& value) {
    text.begin_gauge(name, help);
    for (const Status& each : all) {
      text.sample({label("topic", each.topic), label("subscriber", each.name)}, value(each));
    }
  };
  gauge("messages", "Messages after the subscriber's place that the topic still keeps.",
        [](const Status& each) { return each.lag; });
  gauge("age_seconds", "Age of its next message; 0 if it has none, or that is pruned.",
        [](const Status& each) { return each.age_s.value_or(0); });
  gauge("readers", "Its reader, and those that wait for the name.",
        [](const Status& each) { return each.waiting + (each.holder.empty() ? 0U : 1U); });
  gauge("pruning", "1 if the pruning is near its place, 2 if past it, and 3 if unknown.",
        [](const Status& each) { return static_cast<int>(each.pruning); });
  return text.take();
}

}  // namespace paxledger::zeromq
