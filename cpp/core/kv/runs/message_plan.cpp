#include "core/kv/runs/message_plan.hpp"

#include <algorithm>
#include <queue>

#include "core/kv/commands/origin.hpp"
#include "core/kv/runs/published.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {
namespace {

// A page ends with the block that brings it to its goal, so that the next page need not read that
// block again. A member needs all its messages before it can begin, so it gets larger pages.
constexpr std::uint64_t kMessagePageBytesGoal = std::uint64_t{768} << 10;
constexpr std::uint64_t kChosenMessagesBytesGoal = std::uint64_t{2} << 20;
// The last run may exceed this.
constexpr std::uint64_t kMessagePageBytesMax = std::uint64_t{3} << 20;
constexpr std::uint64_t kMessagePageCountGoal = 16'384;
constexpr std::uint64_t kOpenedBlockBytesMax = std::uint64_t{16} << 20;

std::string list_of(const MessageQuery& query) {
  const TopicKeys keys(query.topic);
  return query.of_parts ? keys.parts_prefix() : keys.prefix;
}

// Merges run lists by number. It decodes one page at a time, however many lists there are.
class ListMerge {
 public:
  ListMerge(MessagePlan& plan, const Tree& tree) : plan_(plan), tree_(tree) {}

  // The name must outlive the merge.
  void add_list(std::string_view list) { resume(list, plan_.query.after.next()); }

  // Returns the number of pages that it has read.
  std::uint64_t run() {
    std::uint64_t pages = 0;
    for (; !places_.empty(); ++pages) {
      const auto [from, list] = places_.top();
      places_.pop();
      if (!add_page(list, from)) break;
    }
    return pages;
  }

 private:
  // No number of the list below this one is still to be added.
  using Place = std::pair<Revision, std::string_view>;

  // Returns the first wanted numbers from `from` on, so far as they are consecutive.
  [[nodiscard]] NumberRange wanted_from(Revision from) const {
    const NumberRange rest{from, plan_.head.through};
    const std::vector<NumberRange>& only = plan_.query.only;
    if (only.empty()) return rest;
    const auto next = std::ranges::lower_bound(only, from, {}, &NumberRange::last);
    return next == only.end() ? NumberRange{from, Revision(0)} : rest.intersection(*next);
  }

  void resume(std::string_view list, Revision from) {
    if (const NumberRange wanted = wanted_from(from); !wanted.empty())
      places_.emplace(wanted.first, list);
  }

  // Adds runs until it is the turn of another list. Returns false if the plan is full.
  bool add_page(std::string_view list, Revision from) {
    const std::optional<RunPage> page = RunList(tree_, list).page_for(from);
    if (!page) return true;
    for (const Run& run : page->runs) {
      while (run.last() >= from) {
        const Run piece = run.slice(wanted_from(std::max(from, run.first)));
        if (piece.count == 0) break;
        if (!places_.empty() && places_.top().first < piece.first) {
          resume(list, piece.first);
          return true;
        }
        if (!plan_.add(list, piece)) return false;
        from = piece.last().next();
      }
    }
    if (page->bound != kHeadBound) resume(list, page->bound.next());
    return true;
  }

  MessagePlan& plan_;
  const Tree& tree_;
  std::priority_queue<Place, std::vector<Place>, std::greater<>> places_;
};

}  // namespace

// --- the plan -----------------------------------------------------------------------------------

MessagePlan::MessagePlan(MessageQuery its_query, const StateMachine& store)
    : query(std::move(its_query)), last_(query.after) {
  head.through = std::max(store.revision(), query.after);
  if (query.reads_kept()) end_at(query.kept_through);
  if (query.count_max == 0) end_at(query.after);
  if (query.is_prefix) return;
  const std::string list = list_of(query);
  const RunSummary summary = RunList(store.tree(), list).summary();
  head.dropped_through = summary.dropped_through;
  head.began = summary.began;
  if (query.count_max <= 1) head.later = store.runs().count_after(store.tree(), list, query.after);
}

bool MessagePlan::wants(std::string_view list) const {
  const std::string_view topic = topic_of(list);
  const bool is_of_parts = list.size() > topic.size() + kTopicInfix.size();
  if (topic.empty() || is_of_parts != query.of_parts) return false;
  if (!query.is_prefix) return topic == query.topic;
  // As with a range of keys, a prefix has system keys only if it begins with one.
  return topic.starts_with(query.topic) && is_system_key(topic) == is_system_key(query.topic);
}

bool MessagePlan::has_room_for(const Run& run) const {
  if (count_ >= std::min<std::uint64_t>(query.count_max, kMessagePageCountGoal)) return false;
  if (pieces_.empty() || query.without_values) return true;
  if (run.at.height == pieces_.back().run.at.height) return bytes_ < kMessagePageBytesMax;
  return bytes_ < (query.only.empty() ? kMessagePageBytesGoal : kChosenMessagesBytesGoal);
}

bool MessagePlan::add(std::string_view list, const Run& run, std::optional<SharedBytes> value) {
  const Run wanted = run.slice({last_.next(), head.through});
  if (wanted.count == 0) return true;
  if (has_room_for(wanted)) {
    const Run piece = wanted.slice({wanted.first, wanted.first.plus(query.count_max - count_ - 1)});
    pieces_.push_back({std::string(list), piece, std::move(value)});
    last_ = piece.last();
    count_ += piece.count;
    bytes_ += piece.bytes;
    if (count_ < query.count_max) return true;
  }
  end_at(last_);
  return false;
}

Result<SharedBytes> MessagePlan::load(MessageLoader::ReadOps read, std::string_view before) const {
  constexpr std::size_t kGroupBytes = 24;  // about, beside the name of its topic and its values
  const std::size_t heads = pieces_.size() * (kGroupBytes + query.topic.size());
  MessagePageWriter writer(before, heads + (query.without_values ? count_ : bytes_));
  MessageLoader loader(std::move(read));
  std::vector<StoredMessage> unread;
  Revision loaded = query.after;
  for (const auto& [list, run, value] : pieces_) {
    if (value || query.without_values) {
      unread.assign(run.count, {list, query.without_values ? "" : value->view()});
      writer.add(topic_of(list), run, unread);
    } else {
      // The bytes of a part of a run are only an estimate, so the page may be full after all.
      const bool has_opened_enough =
          loader.read_bytes() >= kOpenedBlockBytesMax && !loader.has_open(run.at.height);
      if (has_opened_enough || writer.size() >= kMessagePageBytesMax) break;
      const auto messages = loader.load(list, run);
      if (!messages && loaded == query.after) return messages.error();
      if (!messages) break;
      writer.add(topic_of(list), run, *messages);
    }
    loaded = run.last();
  }
  MessagePage page = head;
  if (loaded != last_) page.through = loaded;
  return writer.finish(page);
}

// --- finding runs -------------------------------------------------------------------------------

Result<void> check_readable(const StateMachine& store, const MessageQuery& query) {
  if (store.version() < kRunsVersion) {
    return Error{ErrorCode::overloaded,
                 "this program needs cluster version 6 for topics, and the cluster has version " +
                     std::to_string(store.version().value()) +
                     "; `paxledger status` says what the upgrade waits for"};
  }
  if (is_converting(store.tree(), query.key_prefix()))
    return Error{ErrorCode::overloaded, "the upgrade is still converting this topic; try again"};
  if (query.reads_kept()) return {};
  // An etcd front raises an empty cluster to revision 1, which is not a restore.
  const Revision origin = Origin::of(store.tree()).revision;
  if (origin <= std::max(query.after, Revision(1))) return {};
  return Error{ErrorCode::pruned,
               "revision " + std::to_string(query.after.value()) +
                   " is from before the restore of this cluster, whose history begins after " +
                   std::to_string(origin.value())};
}

bool plan_from_lists(MessagePlan& plan, const StateMachine& store, std::uint64_t& work) {
  const MessageQuery& query = plan.query;
  const std::string list = query.is_prefix ? std::string() : list_of(query);
  if (!query.reads_kept() && query.after < plan.head.through) {
    // The lists do not know what a deleted topic had.
    if (query.is_prefix) return false;
    const RunSummary summary = RunList(store.tree(), list).summary();
    const bool exists = summary.newest != Revision(0);
    if (!exists || query.after < std::max(summary.began, summary.dropped_through)) return false;
  }

  ListMerge merge(plan, store.tree());
  if (query.is_prefix) {
    const RunIndex::Lists& all = store.runs().lists();
    for (auto each = all.lower_bound(query.topic);
         each != all.end() && each->first.starts_with(query.topic); ++each) {
      const RunIndex::List& its = each->second;
      if (its.totals.count > 0 && plan.wants(its.name)) merge.add_list(its.name);
    }
  } else {
    merge.add_list(list);
  }
  work += merge.run();
  return true;
}

std::vector<Run> runs_published_by(const Entry& put) {
  std::vector<Run> runs = parse_published(put.value);
  std::erase_if(runs, [&put](const Run& run) {
    return run.last() > put.revision || run.first.plus(kBatchMessagesMax) <= put.revision;
  });
  return runs;
}

}  // namespace paxledger::kv
