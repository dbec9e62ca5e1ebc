#include "core/engine/writes/topic_room.hpp"

#include <algorithm>
#include <variant>

#include "base/bytes.hpp"
#include "core/engine/step.hpp"
#include "core/kv/topics/queues.hpp"

namespace paxledger::engine {
namespace {

// Returns the memory of a small key of the topic.
std::uint64_t key_bytes_of(std::string_view list) {
  return kv::Tree::memory_of({list, list});
}

void add_list(Publishing& publishing, std::string_view list, const kv::StateMachine& store) {
  const std::string_view topic = kv::topic_of(list);
  if (!publishing.topics.empty() && publishing.topics.back() == topic) return;
  publishing.topics.push_back(topic);
  // A new list gets the key `published`, its first page, and a place in two indexes.
  if (store.runs().totals_of(list).memory_bytes == 0)
    publishing.key_bytes += 4 * key_bytes_of(list);
}

std::optional<Publishing> publishing_of(const kv::Append& append, const kv::StateMachine& store) {
  const kv::Append::Parts parts = append.parts();
  if (parts.sections.empty()) return std::nullopt;
  Publishing publishing{.key_bytes = append.cost(nullptr).bytes,
                        .acknowledges = !parts.acks.empty()};
  for (const kv::Section& section : parts.sections) {
    publishing.disk_bytes += section.values.size();
    // The parts of a large message were admitted, and are of no use without its manifest.
    if (!section.is_large) add_list(publishing, section.list, store);
  }
  return publishing;
}

// Publish::cost() is that of the form with keys, where each message takes memory.
Publishing publishing_of(const kv::Publish& publish, const kv::StateMachine& store) {
  Publishing publishing{.disk_bytes = publish.list().size()};
  for (ByteReader in(publish.list()); !in.empty();) {
    const kv::Publication message = kv::read_publication(in);
    const std::uint64_t key = key_bytes_of(message.topic);
    if (message.delay_ms != 0) publishing.key_bytes += key + message.value.size();
    if (!message.id.empty())
      publishing.key_bytes += key + kv::Leases::kBytesEach + 2 * message.id.size();
    add_list(publishing, message.topic, store);
  }
  return publishing;
}

// Returns the sums of a topic's messages and of their parts.
kv::RunIndex::Totals runs_of(const kv::StateMachine& store, const kv::TopicKeys& topic) {
  const kv::RunIndex::Totals messages = store.runs().totals_of(topic.prefix);
  const kv::RunIndex::Totals parts = store.runs().totals_of(topic.parts_prefix());
  return {messages.count, messages.bytes + parts.bytes, messages.memory_bytes + parts.memory_bytes};
}

std::uint64_t disk_bytes_of(const kv::StateMachine& store, std::string_view topic) {
  return kv::budgeted_bytes(store.tree(), store.runs(), kv::TopicKeys(topic));
}

std::uint64_t memory_bytes_of(const kv::StateMachine& store, std::string_view name) {
  const kv::TopicKeys topic(name);
  return runs_of(store, topic).memory_bytes +
         kv::Tree::memory_of(store.tree().totals(kv::KeyRange::of_prefix(topic.prefix)));
}

std::uint64_t three_quarters_of(std::uint64_t bytes) {
  return bytes - bytes / 4;
}

// The disk or the memory, as one command sees it.
struct SharedSpace {
  std::uint64_t limit = 0;   // 0: none
  std::uint64_t margin = 0;  // that rule 1 adds to the limit
  std::uint64_t used = 0;    // with what is in flight

  [[nodiscard]] bool has_room_for(std::uint64_t topic_bytes, const Publishing& publishing) const {
    if (limit == 0 || topic_bytes + used < limit + margin) return true;
    if (publishing.restores) return used < limit;
    return publishing.acknowledges && topic_bytes < three_quarters_of(limit) &&
           used < limit + limit / 4;
  }
};

std::string size_in_words(std::uint64_t bytes) {
  constexpr std::uint64_t kUnitsMax = 10'000;
  if (bytes >> 10 < kUnitsMax) return std::to_string(bytes >> 10) + " KiB";
  if (bytes >> 20 < kUnitsMax) return std::to_string(bytes >> 20) + " MiB";
  return std::to_string(bytes >> 30) + " GiB";
}

// Returns a text such as "8 MiB are left of the 16 MiB that node 2 allows".
std::string rest_in_words(NodeLimit limit, std::uint64_t used) {
  return size_in_words(limit.bytes - std::min(limit.bytes, used)) + " are left of the " +
         size_in_words(limit.bytes) + " that " + node_name(limit.node) + " allows";
}

// Returns what would give the topic more room, besides a higher budget.
std::string advice_for_budget(const kv::StateMachine& store, std::string_view topic) {
  const kv::RunIndex::Totals own = runs_of(store, kv::TopicKeys(topic));
  if (own.bytes < store.runs().totals().bytes / 4)
    return "other topics keep most of it, so drain or purge those";
  if (own.count == 0)
    return "these are parts of large messages that do not fit, so publish smaller or fewer at once";
  return "let its groups and subscribers catch up, purge it, set a retention";
}

}  // namespace

std::optional<Publishing> Publishing::of(const kv::Operation& operation,
                                         const kv::StateMachine& store) {
  if (store.version() < kv::kRunsVersion) return std::nullopt;
  if (const auto* const append = std::get_if<kv::Append>(&operation))
    return publishing_of(*append, store);
  if (const auto* const publish = std::get_if<kv::Publish>(&operation))
    return publishing_of(*publish, store);
  const auto* const restore = std::get_if<kv::RestoreMessages>(&operation);
  if (restore == nullptr || restore->body.empty()) return std::nullopt;
  return Publishing{.topics = {kv::topic_of(restore->prefix)},
                    .disk_bytes = restore->body.size(),
                    .key_bytes = restore->cost(nullptr).bytes,
                    .restores = true};
}

std::optional<Shortage> TopicRoom::shortage_of(const Publishing& publishing,
                                               InFlight in_flight) const {
  using enum Shortage::Kind;
  SharedSpace disk{budget.bytes, 0, store.runs().totals().bytes + in_flight.disk_bytes};
  const SharedSpace memory{data_limit.bytes, data_limit.bytes / 16,
                           store.memory_bytes() + in_flight.memory_bytes};
  // No topic is larger than all of them, which saves the searches far from the limits.
  const bool is_disk_short = !disk.has_room_for(disk.used, publishing);
  const bool is_memory_short = !memory.has_room_for(memory.used, publishing);
  if (is_disk_short)
    disk.used = kv::budgeted_bytes(store.tree(), store.runs()) + in_flight.disk_bytes;
  for (std::uint32_t i = 0; i < publishing.topics.size(); ++i) {
    const std::string_view topic = publishing.topics[i];
    if (is_disk_short &&
        !disk.has_room_for(disk_bytes_of(store, topic) + in_flight.disk_bytes, publishing)) {
      return Shortage{topic_on_disk, i};
    }
    if (is_memory_short &&
        !memory.has_room_for(memory_bytes_of(store, topic) + in_flight.memory_bytes, publishing)) {
      return Shortage{memory.has_room_for(0, publishing) ? topic_in_memory : data, i};
    }
  }
  return std::nullopt;
}

// Small pages are not worth the messages that a rewind could use.
bool TopicRoom::may_gain_from_drops(Shortage shortage) const {
  return shortage.kind == Shortage::Kind::topic_on_disk ||
         store.runs().totals().memory_bytes > data_limit.bytes / 64;
}

// If one topic has all messages, it has then used three quarters of its room.
bool TopicRoom::is_tight() const {
  const kv::RunIndex::Totals& runs = store.runs().totals();
  if (budget.bytes != 0 && 2 * runs.bytes > three_quarters_of(budget.bytes)) return true;
  return data_limit.bytes != 0 && may_gain_from_drops({Shortage::Kind::topic_in_memory}) &&
         runs.memory_bytes + store.memory_bytes() > three_quarters_of(data_limit.bytes);
}

std::string TopicRoom::explain(Shortage shortage, const kv::Operation& operation) const {
  const std::optional<Publishing> publishing = Publishing::of(operation, store);
  // A faulty client may have sent another command under the number of a refused one.
  if (!publishing || shortage.topic >= publishing->topics.size())
    return "a publish with this sequence number was refused, because its topic had no room";
  const std::string_view topic = publishing->topics[shortage.topic];
  const std::string name = "the topic \"" + printable(topic, topic.size()) + "\"";
  if (shortage.kind == Shortage::Kind::topic_in_memory) {
    return name + " has used up its share of the data limit: its delayed messages, ids, failed " +
           "messages and index take " + size_in_words(memory_bytes_of(store, topic)) + ", and " +
           rest_in_words(data_limit, store.memory_bytes()) +
           "; let its groups catch up, purge it, or raise limits.data_bytes";
  }
  const std::string rest = rest_in_words(budget, kv::budgeted_bytes(store.tree(), store.runs()));
  if (publishing->restores) {
    return "the messages of " + name + " do not fit into the budget for messages: " + rest +
           "; give that node a larger disk or a higher limits.message_bytes";
  }
  return name + " has used up its share of the budget for messages: it keeps " +
         size_in_words(disk_bytes_of(store, topic)) + ", and " + rest + "; " +
         advice_for_budget(store, topic) + ", or raise limits.message_bytes";
}

}  // namespace paxledger::engine
