#include "disk/history/past_keys.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"

namespace paxledger::history {
namespace {

constexpr std::size_t kWindowKeysMax = 8192;

// Describes a present entry as the index would if a change replaced it.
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
      window_keys_(std::min(count, kWindowKeysMax)),
      parts_(rest_),
      counted_through_(at) {
  if (!reverse) std::ranges::reverse(rest_);
}

PastKeys::PastKeys(State present, Revision at, const std::vector<std::string_view>& keys)
    : present_(std::move(present)), at_(at), wanted_(SIZE_MAX), through_(at), window_keys_(0) {
  Found& changed = only_changed_.emplace();
  for (const std::string_view key : keys) {
    const auto entry = present_.tree.find(key);
    Found& list = entry && entry->revision <= at ? found_ : changed;
    list.emplace(key, as_replaced(entry.value_or(kv::Entry())));
  }
  if (!changed.empty()) window_ = {changed.begin()->first, changed.rbegin()->first + '\0'};
}

// Precondition: find() is done.
void PastKeys::check_invariants() const {
  invariant(found_.size() <= wanted_, "a search keeps no more keys than are wanted");
  invariant(rest_.empty() || found_.size() == wanted_,
            "a search ends only with enough keys, or at the end of the range");
  for (const auto& [key, change] : found_) {
    invariant(change.previous <= at_, "an old state has no entry of a later revision");
  }
}

// Takes the unchanged ones among the next present keys, and splits `rest_` after the last of them.
// If the present keys end first, the window is all the rest, which may have had keys earlier.
void PastKeys::begin_window(Reader& reader) {
  kv::KeyRange& rest = rest_.back();
  window_ = rest;
  through_ = at_;
  auto cursor = present_.tree.walk(rest, reverse_);
  std::optional<kv::Entry> entry;
  for (std::size_t left = window_keys_; left > 0 && (entry = cursor.next()); --left) {
    if (entry->revision <= at_) add(entry->key, as_replaced(*entry));
  }
  reader.charge(cursor.steps());
  window_keys_ = std::min(2 * window_keys_, kWindowKeysMax);
  if (entry && reverse_) {
    rest.to = entry->key;
    window_->from = std::max(window_->from, rest.to);
  } else if (entry) {
    rest.from = std::string(entry->key) + '\0';
    *window_ = window_->intersection({{}, rest.from});
  }
  if (!entry || rest.is_empty()) rest_.pop_back();
}

// Once there are enough keys, the window shrinks, because only an earlier key could displace one.
void PastKeys::add(std::string_view key, const KeyChange& change) {
  if (only_changed_ && !only_changed_->contains(key)) return;
  const auto added = found_.emplace_hint(reverse_ ? found_.begin() : found_.end(), key, change);
  added->second.key = {};  // The view pointed into a page of the index.
  if (found_.size() < wanted_) return;
  if (found_.size() > wanted_) found_.erase(reverse_ ? found_.begin() : std::prev(found_.end()));
  if (reverse_) {
    window_->from = found_.begin()->first;
  } else {
    window_->to = found_.rbegin()->first;
  }
}

Result<bool> PastKeys::find(Reader& reader) {
  RETURN_IF_ERROR(reader.check_kept(at_));
  // Only a key's first change after `at_` can have replaced a value as old as that.
  const auto take = [this](const KeyChange& change) {
    if (change.previous != Revision(0) && change.previous <= at_) add(change.key, change);
  };
  while (window_ || (!rest_.empty() && found_.size() < wanted_)) {
    if (!window_) begin_window(reader);
    while (through_ < present_.revision) {
      if (reader.has_searched_enough()) return false;
      ASSIGN_OR_RETURN(skipped_through, reader.skip_unrelated_segments(at_, through_));
      through_ = skipped_through;
      if (through_ >= present_.revision) break;
      ASSIGN_OR_RETURN(scanned_through,
                       reader.scan_part(*window_, through_, present_.revision, take));
      through_ = scanned_through;
    }
    window_.reset();
  }
  check_invariants();
  return true;
}

Result<kv::Entry> past_entry(Reader& reader, const State& present,
                             const PastKeys::Found::value_type& key, kv::PastChange& read) {
  const auto entry = present.tree.find(key.first);
  if (entry && entry->revision == key.second.previous) return *entry;
  KeyChange change = key.second;
  change.key = key.first;
  ASSIGN_OR_RETURN(replaced, reader.describe_previous(change));
  read = std::move(replaced);
  return entry_of(read);
}

// Starts from the present number of keys, and takes back each later creation and delete.
Result<bool> PastKeys::find_count(Reader& reader) {
  if (!count_) {
    count_ = 0;
    for (const kv::KeyRange& part : parts_) *count_ += present_.tree.totals(part).keys;
  }
  const auto take_back = [this](const KeyChange& change) {
    *count_ = *count_ + (change.previous == Revision(0) ? 0 : 1) - (change.deleted ? 0 : 1);
  };
  while (counted_through_ < present_.revision) {
    if (reader.has_searched_enough()) return false;
    Revision reached = present_.revision;
    for (const kv::KeyRange& part : parts_) {
      ASSIGN_OR_RETURN(scanned_through,
                       reader.scan_part(part, counted_through_, present_.revision, take_back));
      reached = scanned_through;
    }
    counted_through_ = reached;
  }
  return true;
}

}  // namespace paxledger::history
