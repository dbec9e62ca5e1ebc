// Reader::follow_messages(): the messages that neither the run lists nor the memory of the node
// have.
//
// It follows the puts of the keys `published`, as a watch would. Before cluster version 6, each
// message was the put of a key `message/N`, so it follows these too. The block that has the value
// of such a put also has its messages.
#include <algorithm>

#include "base/try.hpp"
#include "core/kv/runs/message_plan.hpp"
#include "core/kv/runs/published.hpp"
#include "core/kv/topics/reading.hpp"
#include "disk/history/reader.hpp"

namespace paxledger::history {
namespace {

constexpr std::string_view kMessageKeyName = "message/";

// Returns the run list of a message that was a key, or "" for any other change. A plain put could
// write such a key too, but only a publish has given it a number close to its revision.
std::string_view list_of_message_key(const KeyChange& change) {
  const std::string_view topic = kv::topic_of(change.key);
  const std::string_view list = change.key.substr(0, topic.size() + kv::kTopicInfix.size());
  const std::string_view rest = change.key.substr(list.size());
  if (topic.empty() || !rest.starts_with(kMessageKeyName) ||
      rest.size() != kMessageKeyName.size() + kv::kNumberDigits) {
    return {};
  }
  const Revision number = kv::number_in(rest);
  const bool fits = number != Revision(0) && number <= change.revision &&
                    number.plus(kv::kBatchMessagesMax) > change.revision;
  return fits ? list : std::string_view();
}

kv::KeyRange keys_with_messages(const kv::MessageQuery& query) {
  if (query.is_prefix) return kv::KeyRange::of_prefix(query.topic);
  const kv::TopicKeys keys(query.topic);
  if (query.of_parts) return kv::KeyRange::of_key(kv::published_key_of(keys.parts_prefix()));
  return {keys.message_prefix(), kv::published_key_of(keys.prefix) + '\0'};
}

// Collects the messages of one revision after the other.
class PublishedMessages {
 public:
  explicit PublishedMessages(kv::MessagePlan& plan) : plan_(plan) {}

  [[nodiscard]] bool wants(const KeyChange& change) const {
    if (change.deleted) return false;
    return plan_.wants(kv::list_of_published(change.key)) ||
           plan_.wants(list_of_message_key(change));
  }

  // `ops` is of the block of the put.
  void add(const KeyChange& change, const kv::PastChange& put, const SharedBytes& ops) {
    if (const std::string_view list = list_of_message_key(change); !list.empty()) {
      const kv::Run run{.first = kv::number_in(change.key),
                        .count = 1,
                        .at = {put.height},
                        .bytes = put.value->size(),
                        .time_ms = put.time.microseconds() / 1000};
      pieces_.push_back({std::string(list), run, put.value});
      return;
    }
    blocks_.emplace(put.height, ops);
    const std::string_view list = kv::list_of_published(change.key);
    for (const kv::Run& run : kv::runs_published_by(entry_of(put))) {
      // Before cluster version 6, a user could put any value there.
      if (run.at.height == put.height && loader_.load(list, run))
        pieces_.push_back({std::string(list), run, {}});
    }
  }

  // Returns false if the page is full.
  bool end_revision() {
    std::vector<kv::MessagePlan::Piece> pieces = std::exchange(pieces_, {});
    std::ranges::sort(pieces, {}, [](const auto& piece) { return piece.run.first; });
    for (kv::MessagePlan::Piece& piece : pieces) {
      if (!plan_.add(piece.list, piece.run, std::move(piece.value))) return false;
    }
    return true;
  }

  [[nodiscard]] Result<SharedBytes> load() const { return plan_.load(read_); }

 private:
  kv::MessagePlan& plan_;
  std::vector<kv::MessagePlan::Piece> pieces_;  // of the present revision
  std::map<Height, SharedBytes> blocks_;
  const kv::MessageLoader::ReadOps read_ = [this](Height height) { return blocks_.at(height); };
  kv::MessageLoader loader_{read_};
};

}  // namespace

Result<SharedBytes> Reader::follow_messages(kv::MessagePlan plan) {
  constexpr std::size_t kPutsMax = 4096;  // more than one command has messages
  ASSIGN_OR_RETURN(floor, find_floor());
  if (plan.query.after < floor) return pruned_through(floor);
  const Revision newest = plan.head.through;
  const kv::KeyRange keys = keys_with_messages(plan.query);
  PublishedMessages messages(plan);
  const auto wants = [&messages](const KeyChange& change) { return messages.wants(change); };

  Revision through = plan.query.after;  // The plan has all messages up to here.
  // Returns false if the page must end.
  const auto add_revision = [&](std::span<const Found> puts) -> Result<bool> {
    if (through > plan.query.after && has_read_enough()) return false;
    for (const Found& each : puts) {
      ASSIGN_OR_RETURN(put, describe(each.whole()));
      ASSIGN_OR_RETURN(block, block_of(each.change.revision));
      messages.add(each.whole(), put, block->ops());
    }
    through = puts.front().change.revision;
    return messages.end_revision();
  };

  bool has_ended = false;
  for (std::size_t parts = 0; !has_ended && through < newest && may_search_after(parts); ++parts) {
    const std::size_t part = part_of(through.next());
    ASSIGN_OR_RETURN(
        found, search(part, keys, {{through.next(), {}}, newest.next(), true}, kPutsMax, wants));
    // A search that hit its limit may have missed puts of its last revision.
    const bool is_cut = found.size() == kPutsMax;
    for (auto begin = found.begin(); begin != found.end() && !has_ended;) {
      const auto end = std::ranges::find_if(begin, found.end(), [&](const Found& each) {
        return each.change.revision != begin->change.revision;
      });
      if (is_cut && end == found.end() && begin != found.begin()) break;
      const Result<bool> added = add_revision({begin, end});
      // If this revision lies in a hole, the page ends before it, and the next one gets the error.
      if (!added && (plan.count() == 0 || added.error().code != ErrorCode::damaged))
        return added.error();
      has_ended = !added || !*added;
      begin = end;
    }
    if (!has_ended && !is_cut) through = std::min(store_.span(part).revision, newest);
    has_ended = has_ended || plan.count() > 0;
  }
  plan.end_at(through);
  return messages.load();
}

}  // namespace paxledger::history
