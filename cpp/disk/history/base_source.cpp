#include "disk/history/base_source.hpp"

#include <algorithm>

#include "base/try.hpp"

namespace paxledger::history {
namespace {

constexpr std::size_t kKeysPerTurn = 4096;
constexpr std::size_t kBatchesPerState = 16;

}  // namespace

void BaseSource::check_invariants() const {
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < batch_.size(); ++i) {
    bytes += batch_[i].memory_bytes();
    invariant(i == 0 || batch_[i - 1].key.first < batch_[i].key.first, "the keys of a batch rise");
  }
  invariant(bytes == bytes_, "a batch knows its size");
  invariant(unread_.empty() || !batch_.empty(), "values are read before the batch is handed out");
  invariant(batch_.empty() || !rest_ || batch_.back().key.first < rest_->from,
            "no key is in two batches");
}

Result<std::optional<std::string>> BaseSource::next(Reader& reader, const State& present) {
  if (is_done()) return std::optional<std::string>();
  ASSIGN_OR_RETURN(items, next_items(reader, present));
  std::string entries;
  for (const Item& item : items) entries += item.entry;
  return std::optional(std::move(entries));
}

Result<std::vector<BaseSource::Item>> BaseSource::next_items(Reader& reader, const State& present) {
  if (!wants_keys_ && unread_.empty()) return take_items();
  const std::size_t bytes_max =
      std::max<std::size_t>(batch_bytes_min_, present.tree.memory_bytes() / kBatchesPerState);
  if (wants_keys_) {
    RETURN_IF_ERROR(find_keys(reader, present, bytes_max));
  } else {
    RETURN_IF_ERROR(read_values(reader, present, bytes_max));
  }
  return std::vector<Item>();
}

Result<void> BaseSource::find_keys(Reader& reader, const State& present, std::size_t bytes_max) {
  if (!page_) {
    ASSIGN_OR_RETURN(at, reader.revision_after(height_));
    page_keys_ = std::clamp<std::size_t>(bytes_max / item_bytes_, 1, kKeysPerTurn);
    page_.emplace(present, at, rest_.value_or(kv::KeyRange()), page_keys_, false);
  }
  ASSIGN_OR_RETURN(is_found, page_->find(reader));
  if (!is_found) return {};
  // Values up to the floor are in the old base. They get one rank, and so are read by rising key.
  ASSIGN_OR_RETURN(floor, reader.find_floor());
  for (const auto& key : page_->found()) {
    unread_.emplace(std::max(key.second.previous, floor), batch_.size());
    bytes_ += batch_.emplace_back(Item{key, {}}).memory_bytes();
  }
  rest_.reset();
  if (page_->found().size() == page_keys_) rest_ = {batch_.back().key.first + '\0', {}};
  page_.reset();
  wants_keys_ = rest_ && bytes_ < bytes_max && batch_.size() < bytes_max / item_bytes_;
  return {};
}

Result<void> BaseSource::read_values(Reader& reader, const State& present, std::size_t bytes_max) {
  std::size_t bytes = 0;
  for (std::size_t keys = 0; keys < kKeysPerTurn && !unread_.empty(); ++keys, unread_.pop()) {
    if (bytes >= Reader::kPageBytesMax || reader.has_read_enough()) break;
    if (unread_.top().second >= batch_.size()) continue;
    Item& item = batch_[unread_.top().second];
    kv::PastChange read;
    const auto entry = past_entry(reader, present, item.key, read);
    item.is_in_hole = !entry && entry.error().code == ErrorCode::damaged;
    if (!entry && !item.is_in_hole && entry.error().code != ErrorCode::pruned) return entry.error();
    if (!entry) continue;
    item.entry.reserve(entry->encoded_size());
    kv::append_entry(item.entry, *entry);
    bytes += item.entry.size();
    // The size of a value is known only now. The keys that do not fit begin the next batch.
    bytes_ += item.entry.size();
    for (; bytes_ > bytes_max && batch_.size() > 1; batch_.pop_back()) {
      bytes_ -= batch_.back().memory_bytes();
      rest_ = {batch_.back().key.first, {}};
    }
  }
  item_bytes_ = bytes_ / batch_.size();
  return {};
}

std::vector<BaseSource::Item> BaseSource::take_items() {
  std::vector<Item> items;
  std::size_t taken = 0;
  for (; !batch_.empty() && taken < Reader::kPageBytesMax; batch_.pop_front()) {
    taken += batch_.front().memory_bytes();
    items.push_back(std::move(batch_.front()));
  }
  bytes_ -= taken;
  wants_keys_ = batch_.empty();
  return items;
}

}  // namespace paxledger::history
