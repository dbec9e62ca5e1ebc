#include "operations/health/bus/bus_health.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/text.hpp"
#include "network/config/letters.hpp"
#include "operations/health/advice.hpp"
#include "operations/health/bus/bus_words.hpp"

namespace paxledger::health {
namespace {

using config::address_as_typed;
using config::as_typed;

// An election takes less. The alerts of deploy/prometheus/alerts.yml have the same limits.
constexpr double kBufferedSecondsMax = 5;
constexpr double kReaderLagSecondsMax = 60;
constexpr double kRecentLossSeconds = 3600;
constexpr double kUnservedSecondsMax = 30;
// A socket that is refused connects again several times a second. A stray request does not.
constexpr double kRecentRefusalSeconds = 15;
constexpr std::uint64_t kRepeatedRefusalsMin = 3;
constexpr std::uint64_t kCirclesMin = 3;
// The verdict stays short.
constexpr std::size_t kProblemsOfOneKindMax = 3;
// A topic is near its budget once it has this part of the size at which it stops.
constexpr double kNearBudget = 0.8;

std::string group_label(const kv::TopicStatus& topic, const kv::GroupStatus& group) {
  return fmt::format("group {} of topic {}", as_typed(group.name), as_typed(topic.name));
}

std::string group_command(const kv::TopicStatus& topic, const char* option,
                          const kv::GroupStatus& group) {
  const std::string line = fmt::format("`paxledger topic {} {} {}`", shell_word(topic.name), option,
                                       shell_word(group.name));
  return as_typed(line, line.size());
}

class BusAssessment {
 public:
  BusAssessment(const BusReport& report, Health& health) : report_(report), health_(health) {}

  void run() {
    for (const FrontReport& front : report_.fronts) check_front(front);
    for (const client::SubscriberStatus& each : report_.subscribers) check_subscriber(each);
    check_budget();
    for (const kv::TopicStatus& topic : report_.topics) {
      check_retention(topic);
      check_failures(topic);
      check_readers(topic);
    }
    if (overtaken_topics_ > kProblemsOfOneKindMax) {
      note("topics", fmt::format("the same has happened in {} more",
                                 overtaken_topics_ - kProblemsOfOneKindMax));
    }
    if (!report_.error.empty()) note("topics", "NOT all checked: " + report_.error);
    for (const auto& [kind, count] : counts_) {
      if (count <= kProblemsOfOneKindMax) continue;
      const auto last = std::ranges::find(health_.attention.rbegin(), health_.attention.rend(),
                                          kind, &Health::Problem::kind);
      last->text += fmt::format(" (and {} more like it)", count - kProblemsOfOneKindMax);
    }
  }

 private:
  using Entries = std::vector<const FrontReport::Entry*>;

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
    check_storing(front);
    check_itself(front);
    for (const FrontReport::Entry& entry : front.entries) {
      entries_[entry.topic].push_back(&entry);
      const std::string where = front.http.empty() ? "" : " of " + front.http;
      const std::string name = "entry " + address_as_typed(entry.address) + where;
      check_flow(name, entry);
      check_peers(name, entry);
      check_losses(name, entry);
    }
  }

  // All entries share the journal and the cluster, so a front has this problem once.
  void check_storing(const FrontReport& front) {
    const FrontReport::Held held = front.held();
    const bool is_paused = std::ranges::any_of(front.entries, &FrontReport::Entry::is_paused);
    const bool is_refused = !front.cluster_problem.empty();
    if (!is_refused && !is_paused && held.oldest_s <= kBufferedSecondsMax) return;
    std::string text = front_label(front);
    text += is_refused ? " cannot store messages" : " waits for the cluster";
    // A verdict against writes has named the cause.
    if (is_refused && health_.takes_writes != false) text += " (" + front.cluster_problem + ")";
    if (is_paused) text += ", and has stopped reading";
    if (held.messages > 0) {
      text += front.journal_dir.empty() ? ": leave it running, because it has the only copy of "
                                        : ": its journal has ";
      text += fmt::format("{}, up to {} old", held_text(held), span_text(held.oldest_s));
    }
    add("zeromq_blocked", std::move(text));
  }

  void check_itself(const FrontReport& front) {
    const auto shown = [](const std::string& text) { return as_typed(text, text.size()); };
    if (!front.journal_problem.empty())
      add("zeromq_warning", front_label(front) + ": " + shown(front.journal_problem));
    if (!front.reload_problem.empty()) {
      add("zeromq_warning",
          front_label(front) + " keeps its old settings: " + shown(front.reload_problem));
    }
  }

  void check_flow(const std::string& name, const FrontReport::Entry& entry) {
    if (entry.state == zeromq::EntryState::connecting) {
      add("zeromq_unconnected", name + ": no program answers, so nothing is recorded");
    }
    if (entry.lag_s > kReaderLagSecondsMax) {
      add("zeromq_lag", fmt::format("{}: a reader is {} behind", name, span_text(entry.lag_s)));
    }
    if (entry.circles >= kCirclesMin) {
      add("zeromq_warning",
          fmt::format(
              "{}: its readers go in circles: {} in a row have ended before they got past "
              "the {} messages that `resend` repeats. Unless a message crashes them, let them "
              "run longer, or lower both their RCVHWM and `resend`",
              name, entry.circles, entry.resend));
    }
    for (const std::string& warning : entry.warnings)
      add("zeromq_warning", fmt::format("{}: {}", name, warning));
  }

  void check_peers(const std::string& name, const FrontReport::Entry& entry) {
    if (entry.refused_peers.empty()) return;
    const std::string last = entry.last_refusal.empty() ? "" : "; the last: " + entry.last_refusal;
    note("zeromq", name + ": refused peers: " + counts_text(entry.refused_peers) + last);
    const bool is_recent =
        entry.refused_peer_age_s.value_or(kRecentRefusalSeconds) < kRecentRefusalSeconds;
    if (!is_recent || zeromq::sum_of(entry.refused_peers) < kRepeatedRefusalsMin) return;
    add("zeromq_refused",
        fmt::format("{} keeps refusing a program ({})", name, entry.last_refusal));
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
    if (entry.lost_links > 0) {
      note("zeromq",
           fmt::format("{}: readers whose machine went silent: {}", name, entry.lost_links));
    }
    if (entry.damaged_messages > 0) {
      note("zeromq", fmt::format("{}: damage to the journal has taken {}", name,
                                 messages_text(entry.damaged_messages)));
    }
    if (entry.gaps == 0) return;
    const std::string text = fmt::format(
        "{}: {} gap{}, where a reader may have missed messages after a prune or a restore", name,
        entry.gaps, entry.gaps == 1 ? "" : "s");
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
    if (subscriber.is_before_restore) {
      add("subscriber_overtaken",
          name + ": its place is from before a restore, so it may miss messages");
    } else if (subscriber.pruning == Pruning::overtaken) {
      add("subscriber_overtaken",
          name + ": the pruning has passed its place, so it may miss messages");
    } else if (subscriber.is_only_in_memory) {
      add("subscriber_near_pruning",
          name +
              ": the pruning has passed its place, and only the nodes' memory still has its "
              "next messages, so start its reader now");
    } else if (subscriber.pruning == Pruning::near) {
      const auto& age = subscriber.age_s;
      add("subscriber_near_pruning",
          fmt::format("{}: its next message{} is in the oldest quarter of the history, which is "
                      "pruned first",
                      name, age ? ", " + span_text(*age) + " old," : ""));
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
    // The count never falls, so it is no problem that somebody could end.
    if (topic.lost > 0 && ++overtaken_topics_ <= kProblemsOfOneKindMax) {
      note("topics",
           fmt::format("the retention of topic {} has deleted {} that a group had not done",
                       as_typed(topic.name), messages_text(topic.lost)));
    }
  }

  void check_failures(const kv::TopicStatus& topic) {
    for (const kv::GroupStatus& group : topic.groups) {
      if (!group.is_blocked) continue;
      std::string text = fmt::format(
          "{} gets no new messages, because failed ones take too much memory: it has {} and {} to "
          "retry",
          group_label(topic, group), dead_letters_text(group.dead),
          messages_text(group.returned + group.delayed));
      if (group.dead > 0) text += ", see " + group_command(topic, "--dead", group);
      add("group_blocked", std::move(text));
    }
  }

  void check_readers(const kv::TopicStatus& topic) {
    const auto found = entries_.find(topic.name);
    if (found == entries_.end()) return;
    const Entries& entries = found->second;
    for (const kv::GroupStatus& group : topic.groups) check_group(topic, group, entries);
    const bool has_place =
        std::ranges::count(report_.subscribers, topic.name, &client::SubscriberStatus::topic) > 0;
    const auto has_reader = [](const auto* entry) { return entry->has_socket({"SUB", "XSUB"}); };
    const auto has_sender = [](const auto* entry) {
      return entry->has_socket({"PUB", "XPUB", "PUSH", "REQ", "DEALER"});
    };
    if (!topic.groups.empty() || has_place || std::ranges::any_of(entries, has_reader)) return;
    if (std::ranges::none_of(entries, has_sender)) return;
    note("zeromq", fmt::format("topic {} has senders, but no group, no named subscriber, and no "
                               "reader at this front",
                               as_typed(topic.name)));
  }

  void check_group(const kv::TopicStatus& topic, const kv::GroupStatus& group, Entries entries) {
    const std::string name = group_label(topic, group);
    if (group.dead > 0) {
      note("zeromq", fmt::format("{} has {}, see {}", name, dead_letters_text(group.dead),
                                 group_command(topic, "--dead", group)));
    }
    std::erase_if(entries, [&group](const auto* entry) { return entry->group != group.name; });
    const auto has_worker = [](const auto* entry) {
      return entry->has_socket({"PULL", "REP", "ROUTER"}) ||
             (entry->serves_workers && entry->has_socket({"DEALER"}));
    };
    // A worker that no front knows would hold a message, or have failed on one just now.
    if (group.held + group.delayed > 0 || std::ranges::any_of(entries, has_worker)) return;
    const double age_s = group.oldest_age_s(report_.read_at_ms).value_or(0);
    if (group.waiting() == 0 || age_s <= kUnservedSecondsMax) return;
    std::string text = fmt::format("{} has no worker for {}, up to {} old", name,
                                   messages_text(group.waiting()), span_text(age_s));
    if (entries.empty()) {
      const bool keeps_messages = topic.retention.until_acked || topic.retention.is_default;
      text += fmt::format(", and no entry names it{}: if nobody needs it, run {}",
                          keeps_messages ? ", but it keeps every later message" : "",
                          group_command(topic, "--delete-group", group));
    }
    add("group_unserved", std::move(text));
  }

  // A topic may grow while it is smaller than what is left (core/engine/writes/topic_room.hpp).
  void check_budget() {
    const std::uint64_t budget = health_.message_bytes_max;
    const std::uint64_t used = health_.message_bytes;
    if (budget == 0 || used == 0) return;
    note("messages", fmt::format("{} of the budget of {}", volume_text(used), volume_text(budget)));
    std::vector<const kv::TopicStatus*> largest;
    largest.reserve(report_.topics.size());
    for (const kv::TopicStatus& topic : report_.topics) largest.push_back(&topic);
    std::ranges::stable_sort(largest, std::greater(), &kv::TopicStatus::bytes);
    for (const kv::TopicStatus* const topic : largest) {
      // It stops at half of what the other topics leave.
      const std::uint64_t others = used - std::min(used, topic->bytes);
      const std::uint64_t share = (budget - std::min(budget, others)) / 2;
      if (topic->bytes >= share) {
        add("topic_at_budget",
            fmt::format("topic {} takes no more messages, because its {} are its whole share of "
                        "the budget{}",
                        as_typed(topic->name), volume_text(topic->bytes), holder_text(*topic)));
      } else if (static_cast<double>(topic->bytes) > kNearBudget * static_cast<double>(share)) {
        add("topic_near_budget",
            fmt::format("topic {} keeps {}, and takes no more messages at {}{}",
                        as_typed(topic->name), volume_text(topic->bytes), volume_text(share),
                        holder_text(*topic)));
      }
    }
  }

  // Says who or what keeps the messages of a topic.
  [[nodiscard]] std::string holder_text(const kv::TopicStatus& topic) const {
    if (topic.messages == 0) return ": these are parts of large messages that are not complete";
    const auto slowest = std::ranges::max_element(topic.groups, {}, &kv::GroupStatus::waiting);
    const std::uint64_t waiting = slowest == topic.groups.end() ? 0 : slowest->waiting();
    const client::SubscriberStatus* last = nullptr;
    for (const client::SubscriberStatus& each : report_.subscribers) {
      const bool is_further_behind = each.lag > (last == nullptr ? waiting : last->lag);
      if (each.topic == topic.name && is_further_behind) last = &each;
    }
    if (last != nullptr && topic.retention.is_default)
      return fmt::format(": its subscriber {} is behind", as_typed(last->name));
    if (waiting > 0) {
      return fmt::format(": its group {}{} has not done {}", as_typed(slowest->name),
                         slowest->held == 0 ? ", on which nobody works," : "",
                         messages_text(waiting));
    }
    if (!topic.retention.is_default) return ": its retention keeps them";
    if (!topic.groups.empty()) return ": its groups hold them, or have failed on them";
    return ": it has no retention, and no reader that finishes them";
  }

  const BusReport& report_;
  Health& health_;
  std::map<std::string, std::size_t> counts_;  // of the problems, by kind
  std::size_t overtaken_topics_ = 0;
  // Those of the running fronts, by topic.
  std::map<std::string, Entries> entries_;
};

}  // namespace

void assess_bus(const BusReport& report, Health& health) {
  const std::size_t before = health.attention.size();
  BusAssessment(report, health).run();
  health.bus = {entry_table(report), subscriber_table(report), bus_json(report)};
  if (health.attention.size() > before) advise(health, /*has_answers=*/true);
}

}  // namespace paxledger::health
