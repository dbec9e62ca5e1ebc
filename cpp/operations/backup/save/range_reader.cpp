#include "operations/backup/save/range_reader.hpp"

#include <future>
#include <memory>
#include <utility>
#include <vector>

#include "base/try.hpp"
#include "client/history/diff.hpp"

namespace paxledger::backup {
namespace {

constexpr std::size_t kKnownBytesMax = std::size_t{64} << 20;
constexpr std::size_t kRangeRowBytes = 256;  // of memory, beside the key and the values
constexpr std::size_t kLookupsAtOnce = 32;
constexpr std::uint32_t kPageChangesMax = 4096;  // The client protocol allows no more.

std::size_t bytes_of(const KnownValues::Value& value) {
  return value ? value->value.size() : 0;
}

class RangeReader {
 public:
  RangeReader(client::Client& client, const client::CallOptions& call, const RangeRequest& request)
      : client_(client),
        call_(call.tied()),
        range_{request.since, request.until},
        accepts_holes_(request.accepts_holes) {}

  Result<ReadRange> read(const KnownValues& known) {
    RETURN_IF_ERROR(read_changes());
    for (HistoryRange::Change& change : range_.changes)
      oldest_[change.row.last.key.view()] = &change;
    std::erase_if(oldest_, [](const auto& each) { return each.second->row.last.version == 1; });
    RETURN_IF_ERROR(take_known(known));
    // One value that is pruned makes all differences fail. The lookups then find the others.
    const auto differences = read_differences();
    if (!differences && !is_gone(differences.error())) return differences.error();
    while (!oldest_.empty()) RETURN_IF_ERROR(look_up_some());
    return ReadRange{std::move(range_), bytes_, has_met_hole_};
  }

 private:
  // Tells whether the range omits an earlier value that gives this error.
  [[nodiscard]] bool is_gone(const Error& error) const {
    return error.code == ErrorCode::pruned ||
           (accepts_holes_ && error.code == ErrorCode::repairing);
  }

  Result<void> count(std::size_t bytes) {
    bytes_ += bytes;
    if (bytes_ <= kRangeBytesMax || range_.until == range_.since.next()) return {};
    return Error{ErrorCode::too_large, "the stretch has too many revisions"};
  }

  // A node searches a whole segment of its index for each page, so the pages are as large as it
  // allows.
  Result<void> read_changes() {
    kv::PastQuery query{.from = kv::PastPlace{range_.until, {}},
                        .after = range_.since,
                        .count_max = kPageChangesMax};
    const auto ask = [&](const auto& done) { client_.history(query, call_, done); };
    while (query.from) {
      ASSIGN_OR_RETURN(reply, client::await<Result<wire::HistoryReply>>(ask));
      for (kv::PastChange& change : reply.page.changes) {
        const std::size_t value_bytes = change.value ? change.value->size() : 0;
        RETURN_IF_ERROR(count(kRangeRowBytes + change.key.size() + value_bytes));
        range_.changes.push_back({{std::nullopt, std::move(change)}});
      }
      query.from = std::move(reply.page.next);
    }
    return {};
  }

  Result<void> take_known(const KnownValues& known) {
    std::size_t bytes = 0;
    std::erase_if(oldest_, [&](const auto& each) {
      const KnownValues::Value* const value = known.find(each.first, range_.since);
      if (value == nullptr) return false;
      each.second->row.before = *value;
      bytes += bytes_of(*value);
      return true;
    });
    return count(bytes);
  }

  Result<void> read_differences() {
    const auto diff =
        std::make_shared<client::Diff>(range_.question(HistoryRange::Answer::differences));
    const auto ask = [&](const auto& done) { diff->next(client_, call_, done); };
    while (diff->has_more() && !oldest_.empty()) {
      ASSIGN_OR_RETURN(page, client::await<Result<client::Diff::Page>>(ask));
      for (kv::Difference& row : page) {
        const auto found = oldest_.extract(row.last.key.view());
        if (!found || !row.before) continue;
        RETURN_IF_ERROR(count(row.before->value.size()));
        found.mapped()->row.before = std::move(row.before);
      }
    }
    return {};
  }

  std::future<Result<wire::HistoryReply>> look_up(const HistoryRange::Change& change,
                                                  const kv::PastPlace& from) {
    const kv::PastQuery query{
        .range = kv::KeyRange::of_key(change.row.last.key.view()), .from = from, .is_lookup = true};
    return client::as_future<Result<wire::HistoryReply>>(
        [&](const auto& done) { client_.history(query, call_, done); });
  }

  // The differences leave out a key that ends with the value with which it began.
  Result<void> look_up_some() {
    std::vector<std::pair<HistoryRange::Change*, std::future<Result<wire::HistoryReply>>>> asked;
    while (!oldest_.empty() && asked.size() < kLookupsAtOnce) {
      HistoryRange::Change* const change = oldest_.extract(oldest_.begin()).mapped();
      asked.emplace_back(change, look_up(*change, {range_.since, {}}));
    }
    for (auto& [change, answer] : asked) {
      auto reply = answer.get();
      while (reply && reply->page.next) reply = look_up(*change, *reply->page.next).get();
      if (!reply && !is_gone(reply.error())) return reply.error();
      if (!reply && reply.error().code == ErrorCode::repairing) has_met_hole_ = true;
      change->is_before_lost = !reply;
      if (!reply || reply->page.changes.empty()) continue;
      change->row.before = value_after(reply->page.changes.front());
      if (change->row.before) RETURN_IF_ERROR(count(change->row.before->value.size()));
    }
    return {};
  }

  client::Client& client_;
  client::CallOptions call_;
  HistoryRange range_;
  bool accepts_holes_;
  bool has_met_hole_ = false;
  // The oldest change of each key whose earlier value is still unknown.
  std::unordered_map<std::string_view, HistoryRange::Change*> oldest_;
  std::size_t bytes_ = 0;
};

}  // namespace

void KnownValues::add(const HistoryRange& range) {
  if (range.since != at_ || bytes_ > kKnownBytesMax) {
    known_.clear();
    bytes_ = 0;
  }
  at_ = range.until;
  // The newest change of a key comes first. Copies keep the pages of the node out of memory.
  for (const HistoryRange::Change& change : range.changes) {
    const kv::PastChange& last = change.row.last;
    auto found = known_.find(last.key.view());
    if (found == known_.end()) {
      const SharedBytes key = SharedBytes::copy_of(last.key.view());
      found = known_.emplace(key.view(), Known{key}).first;
      bytes_ += kRangeRowBytes + key.size();
    }
    Known& known = found->second;
    if (known.changed >= last.revision) continue;
    bytes_ -= bytes_of(known.value);
    known.changed = last.revision;
    known.value = value_after(last);
    if (known.value) known.value->value = SharedBytes::copy_of(last.value->view());
    bytes_ += bytes_of(known.value);
  }
}

const KnownValues::Value* KnownValues::find(std::string_view key, Revision at) const {
  const auto found = known_.find(key);
  return at == at_ && found != known_.end() ? &found->second.value : nullptr;
}

Result<ReadRange> read_range(client::Client& client, const client::CallOptions& call,
                             const RangeRequest& request, const KnownValues& known) {
  return RangeReader(client, call, request).read(known);
}

}  // namespace paxledger::backup
