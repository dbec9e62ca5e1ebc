#include "history/past_keys.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"

namespace paxledger::history {
namespace {

constexpr std::size_t kReachMax = 8192;

KeyChange as_replaced(const kv::Entry& entry) {
  return {.previous = entry.revision, .created = entry.created, .version = entry.version};
}

}  // namespace

PastKeys::PastKeys(State present, Revision at, const kv::KeyRange& range, std::size_t count,
                   bool reverse)
    : present_(std::move(present)),
      at_(at),
      wanted_(count),
      reverse_(reverse),
      rest_(range.visible_parts()),
      reach_(std::min(count, kReachMax)),
      parts_(rest_),
      counted_through_(at) {
  if (!reverse) std::ranges::reverse(rest_);
}

PastKeys::PastKeys(State present, Revision at, const std::vector<std::string_view>& keys)
    : present_(std::move(present)), at_(at), wanted_(SIZE_MAX), through_(at), reach_(0) {
  Found& changed = only_changed_.emplace();
  for (const std::string_view key : keys) {
    const auto entry = present_.tree.find(key);
    (entry && entry->revision <= at ? found_ : changed)
        .emplace(key, as_replaced(entry.value_or(kv::Entry())));
  }
  if (!changed.empty()) window_ = {changed.begin()->first, changed.rbegin()->first + '\0'};
}

void PastKeys::begin_window(Reader& reader) {
  kv::KeyRange& rest = rest_.back();
  window_ = rest;
  through_ = at_;
  auto cursor = present_.tree.walk(rest, reverse_);
  std::optional<kv::Entry> entry;
  for (std::size_t left = reach_; left > 0 && (entry = cursor.next()); --left) {
    if (entry->revision <= at_) add(entry->key, as_replaced(*entry));
  }
  reader.charge(cursor.steps());
  reach_ = std::min(2 * reach_, kReachMax);
  if (entry && reverse_) {
    rest.to = entry->key;
    window_->from = std::max(window_->from, rest.to);
  } else if (entry) {
    rest.from = std::string(entry->key) + '\0';
    *window_ = window_->intersection({{}, rest.from});
  }
  if (!entry || rest.is_empty()) rest_.pop_back();
}

// Once there are enough, the window shrinks to the keys that could replace one.
void PastKeys::add(std::string_view key, const KeyChange& change) {
  if (only_changed_ && !only_changed_->contains(key)) return;
  found_.emplace_hint(reverse_ ? found_.begin() : found_.end(), key, change)->second.key = {};
  if (found_.size() < wanted_) return;
  if (found_.size() > wanted_) found_.erase(reverse_ ? found_.begin() : std::prev(found_.end()));
  (reverse_ ? window_->from : window_->to) = (reverse_ ? *found_.begin() : *found_.rbegin()).first;
}

Result<bool> PastKeys::find(Reader& reader) {
  RETURN_IF_ERROR(reader.check_kept(at_));
  const auto take = [this](const KeyChange& change) {
    if (change.previous != Revision(0) && change.previous <= at_) add(change.key, change);
  };
  while (window_ || (!rest_.empty() && found_.size() < wanted_)) {
    if (!window_) begin_window(reader);
    while (through_ < present_.revision) {
      if (reader.is_spent()) return false;
      auto swept = reader.pass_unless_replacing(at_, through_);
      if (swept && *swept < present_.revision)
        swept = reader.sweep(*window_, *swept, present_.revision, take);
      if (!swept) return swept.error();
      through_ = *swept;
    }
    window_.reset();
  }
  return true;
}

Result<kv::Entry> past_entry(Reader& reader, const State& present,
                             const PastKeys::Found::value_type& key, kv::PastChange& read) {
  const auto entry = present.tree.find(key.first);
  if (entry && entry->revision == key.second.previous) return *entry;
  KeyChange change = key.second;
  change.key = key.first;
  ASSIGN_OR_RETURN(replaced, reader.describe_previous(change));
  return entry_of(read = std::move(replaced));
}

// Each later creation added a key to the present ones, and each delete took one away.
Result<bool> PastKeys::find_count(Reader& reader) {
  if (!count_) {
    count_ = 0;
    for (const kv::KeyRange& part : parts_) *count_ += present_.tree.totals(part).keys;
  }
  const auto take_back = [this](const KeyChange& change) {
    *count_ = *count_ + (change.previous == Revision(0) ? 0 : 1) - (change.deleted ? 0 : 1);
  };
  while (counted_through_ < present_.revision) {
    if (reader.is_spent()) return false;
    Result<Revision> swept = present_.revision;
    for (const kv::KeyRange& part : parts_) {
      if (swept) swept = reader.sweep(part, counted_through_, present_.revision, take_back);
    }
    if (!swept) return swept.error();
    counted_through_ = *swept;
  }
  return true;
}

}  // namespace paxledger::history
