#include "tools/local_cluster/bus/bus_health.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "network/config/letters.hpp"
#include "tools/local_cluster/advice.hpp"
#include "tools/local_cluster/bus/bus_words.hpp"

namespace paxledger::local_cluster {
namespace {

using config::address_as_typed;
using config::as_typed;

// An election takes less. The alerts of deploy/prometheus/alerts.yml have the same limits.
constexpr double kBufferedSecondsMax = 5;
constexpr double kReaderLagSecondsMax = 60;
constexpr double kRecentLossSeconds = 3600;
// The verdict is one line.
constexpr std::size_t kProblemsOfOneKindMax = 3;
// A topic is to blame for full data if it has a tenth of the limit.
constexpr std::uint64_t kLargeTopicDivisor = 10;

class BusAssessment {
 public:
  BusAssessment(const BusReport& report, Health& health) : report_(report), health_(health) {}

  void run() {
    for (const FrontReport& front : report_.fronts) check_front(front);
    for (const client::SubscriberStatus& each : report_.subscribers) check_subscriber(each);
    for (const kv::TopicStatus& topic : report_.topics) {
      check_retention(topic);
      check_size(topic);
    }
    if (!report_.error.empty()) note("topics", "NOT all checked: " + report_.error);
    for (const auto& [kind, count] : counts_) {
      if (count <= kProblemsOfOneKindMax) continue;
      health_.attention.push_back(
          {kind, 0, fmt::format("{} more of the kind {}", count - kProblemsOfOneKindMax, kind)});
    }
  }

 private:
  void add(const std::string& kind, std::string text) {
    if (++counts_[kind] > kProblemsOfOneKindMax) return;
    health_.attention.push_back({kind, 0, std::move(text)});
  }
  void note(const char* topic, std::string text) {
    health_.upkeep.lines.push_back({topic, std::move(text)});
  }

  void check_front(const FrontReport& front) {
    const std::string label = front_label(front);
    if (front.state != FrontReport::State::running) {
      const bool is_stopped = front.state == FrontReport::State::stopped;
      return add("zeromq_down", fmt::format("{} is {}{}{}", label, to_string(front.state),
                                            front.error.empty() ? "" : " (" + front.error + ")",
                                            is_stopped ? ", run `paxledger up`" : ""));
    }
    if (!front.cluster_problem.empty()) {
      // A verdict against writes has named the cause.
      const std::string cause =
          health_.takes_writes == false ? "" : " (" + front.cluster_problem + ")";
      add("zeromq_blocked", label + " cannot store messages" + cause);
    }
    for (const FrontReport::Entry& entry : front.entries) {
      served_topics_.insert(entry.topic);
      const std::string where = front.http.empty() ? "" : " of " + front.http;
      const std::string name = "entry " + address_as_typed(entry.address) + where;
      check_flow(name, entry);
      check_losses(name, entry);
    }
  }

  void check_flow(const std::string& name, const FrontReport::Entry& entry) {
    // A flood fills the buffer too, but then nothing waits for long.
    if (entry.buffered_s > kBufferedSecondsMax) {
      add("zeromq_blocked",
          fmt::format("{}: {} have waited {} for the cluster{}", name,
                      volume_text(entry.buffered_bytes), span_text(entry.buffered_s),
                      entry.is_paused ? ", and the front has stopped reading" : ""));
    } else if (entry.is_paused) {
      add("zeromq_blocked", name + ": the front has stopped reading, because its buffer is full");
    }
    if (entry.state == "connecting") {
      add("zeromq_unconnected", name + ": no program answers, so nothing is recorded");
    }
    if (entry.lag_s > kReaderLagSecondsMax) {
      add("zeromq_lag", fmt::format("{}: a reader is {} behind", name, span_text(entry.lag_s)));
    }
    for (const std::string& warning : entry.warnings) add("zeromq_warning", name + ": " + warning);
  }

  void check_losses(const std::string& name, const FrontReport::Entry& entry) {
    const auto is_recent = [](std::optional<double> age) {
      return age && *age < kRecentLossSeconds;
    };
    if (!entry.refused_messages.empty()) {
      const std::string text = name + ": refused messages: " + counts_text(entry.refused_messages);
      if (is_recent(entry.refused_message_age_s)) {
        add("zeromq_refused", text);
      } else {
        note("zeromq", text);
      }
    }
    if (!entry.refused_peers.empty()) {
      note("zeromq",
           fmt::format("{}: refused peers: {}{}{}", name, counts_text(entry.refused_peers),
                       entry.last_refusal.empty() ? "" : "; the last: ", entry.last_refusal));
    }
    if (entry.gaps == 0) return;
    const std::string text =
        fmt::format("{}: {} gap{}, where a reader missed messages that the history no longer had",
                    name, entry.gaps, entry.gaps == 1 ? "" : "s");
    if (is_recent(entry.gap_age_s)) {
      add("zeromq_gap", text);
    } else {
      note("zeromq", text);
    }
  }

  void check_subscriber(const client::SubscriberStatus& subscriber) {
    using Pruning = client::SubscriberStatus::Pruning;
    const std::string name = fmt::format("subscriber {} of topic {}", as_typed(subscriber.name),
                                         as_typed(subscriber.topic));
    if (subscriber.pruning != Pruning::safe && report_.is_behind_only_for_resend(subscriber)) {
      note("zeromq", name +
                         ": its reader has had all messages, but the pruning reaches those that "
                         "`resend` would repeat");
    } else if (subscriber.pruning == Pruning::overtaken) {
      add("subscriber_overtaken", name + ": the pruning has passed its place");
    } else if (subscriber.pruning == Pruning::near) {
      const auto& age = subscriber.age_s;
      add("subscriber_near_pruning",
          fmt::format("{}: the pruning is about to reach its place{}", name,
                      age ? ", which is " + span_text(*age) + " old" : ""));
    }
  }

  void check_retention(const kv::TopicStatus& topic) {
    const std::uint64_t keep = topic.retention.keep;
    for (const kv::GroupStatus& group : topic.groups) {
      const std::uint64_t undone = group.backlog + group.open();
      if (keep == 0 || 2 * undone <= keep) continue;
      add("backlog_at_risk",
          fmt::format("topic {} keeps only {} messages, and its group {} has not done {}",
                      as_typed(topic.name), keep, as_typed(group.name), undone));
    }
    const bool is_unlimited = keep == 0 && topic.retention.keep_for_ms == 0 &&
                              (!topic.retention.until_acked || topic.groups.empty());
    // Other topics may be logs that somebody keeps on purpose.
    if (is_unlimited && served_topics_.contains(topic.name)) {
      add("topic_unlimited", fmt::format("topic {} has no retention, so it grows without a limit",
                                         as_typed(topic.name)));
    }
  }

  void check_size(const kv::TopicStatus& topic) {
    const auto bytes = report_.topic_bytes.find(topic.name);
    if (bytes == report_.topic_bytes.end() ||
        bytes->second < health_.data_bytes_max / kLargeTopicDivisor) {
      return;
    }
    std::string text =
        fmt::format("topic {} fills the data with about {} in {} messages", as_typed(topic.name),
                    volume_text(bytes->second), topic.messages);
    const auto slowest = std::ranges::max_element(topic.groups, {}, &kv::GroupStatus::waiting);
    if (slowest != topic.groups.end() && slowest->waiting() > 0) {
      text +=
          fmt::format(", of which {} wait for its group {}{}", slowest->waiting(),
                      as_typed(slowest->name), slowest->held == 0 ? ", on which nobody works" : "");
    }
    add("topic_fills_data", std::move(text));
  }

  const BusReport& report_;
  Health& health_;
  std::map<std::string, std::size_t> counts_;  // of the problems, by kind
  std::set<std::string> served_topics_;        // by a front
};

}  // namespace

void assess_bus(const BusReport& report, Health& health) {
  const std::size_t before = health.attention.size();
  BusAssessment(report, health).run();
  health.bus = {entry_table(report), subscriber_table(report), bus_json(report)};
  if (health.attention.size() > before) advise(health, /*has_answers=*/true);
}

}  // namespace paxledger::local_cluster
