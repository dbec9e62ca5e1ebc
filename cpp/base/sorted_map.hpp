// A sorted map for small entries that come and go quickly.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

namespace paxledger {

// std::map allocates for each entry, and a write makes six of those on its way. This keeps them in
// sorted runs. Keys that rise are the fastest to add.
//
// Invariants:
//  1. A run has at most kRunMax entries. Only the sole run can be empty.
//  2. After an erasure, its run has room for at most four times its entries, or for kSmall.
// Each change invalidates all pointers.
template <class Key, class Value>
class SortedMap {
 public:
  using Entry = std::pair<Key, Value>;

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  // Calls visit(key, value) in the order of the keys.
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (const Run& run : runs_) {
      for (const auto& [key, value] : run) visit(key, value);
    }
  }
  // Precondition: !empty().
  [[nodiscard]] const Entry& front() const { return runs_.front().front(); }

  // The first entry that is not below `key`; null if there is none.
  [[nodiscard]] const Entry* lower_bound(const Key& key) const {
    if (is_above_all(key)) return nullptr;
    const Run& run = runs_[run_of(key)];
    return &*place_in(run, key);
  }
  // Null if there is none.
  [[nodiscard]] const Value* find(const Key& key) const {
    const Entry* const entry = lower_bound(key);
    return entry != nullptr && entry->first == key ? &entry->second : nullptr;
  }

  // False if the key is there already.
  bool insert(const Key& key, const Value& value) {
    if (is_above_all(key)) {
      if (runs_.empty() || runs_.back().size() == kRunMax) add_run(runs_.size());
      runs_.back().emplace_back(key, value);
    } else {
      std::size_t index = run_of(key);
      if (runs_[index].size() == kRunMax) {
        split(index);
        if (runs_[index].back().first < key) ++index;
      }
      const auto place = place_in(runs_[index], key);
      if (place->first == key) return false;
      runs_[index].emplace(place, key, value);
    }
    ++size_;
    return true;
  }

  void erase(const Key& key) {
    if (is_above_all(key)) return;
    const std::size_t index = run_of(key);
    const auto place = place_in(runs_[index], key);
    if (place->first == key) erase_in(index, place, std::next(place));
  }
  // Erases this key and all below it.
  void erase_through(const Key& key) {
    while (!empty() && front().first <= key) {
      const Run& run = runs_.front();
      erase_in(0, run.begin(), std::ranges::upper_bound(run, key, {}, &Entry::first));
    }
    if (!empty()) fit(runs_.front());
  }

 private:
  using Run = std::vector<Entry>;
  using Place = typename Run::const_iterator;
  static constexpr std::size_t kRunMax = 64;
  static constexpr std::size_t kSmall = 8;

  [[nodiscard]] bool is_above_all(const Key& key) const {
    return empty() || runs_.back().back().first < key;
  }
  // Precondition of both: the map, or the run, has a key that is not below this one.
  [[nodiscard]] std::size_t run_of(const Key& key) const {
    const auto is_below = [&key](const Run& run) { return run.back().first < key; };
    if (!is_below(runs_.front())) return 0;
    return static_cast<std::size_t>(std::ranges::partition_point(runs_, is_below) - runs_.begin());
  }
  [[nodiscard]] static Place place_in(const Run& run, const Key& key) {
    return std::ranges::lower_bound(run, key, {}, &Entry::first);
  }

  Run& add_run(std::size_t index) {
    Run& run = *runs_.emplace(runs_.begin() + static_cast<std::ptrdiff_t>(index));
    run.reserve(runs_.size() == 1 ? kSmall : kRunMax);
    return run;
  }
  void split(std::size_t index) {
    Run& upper = add_run(index + 1);
    upper.assign(runs_[index].begin() + kRunMax / 2, runs_[index].end());
    runs_[index].resize(kRunMax / 2);
  }
  void erase_in(std::size_t index, Place first, Place last) {
    size_ -= static_cast<std::size_t>(last - first);
    runs_[index].erase(first, last);
    if (!runs_[index].empty() || runs_.size() == 1) return fit(runs_[index]);
    runs_.erase(runs_.begin() + static_cast<std::ptrdiff_t>(index));
    if (runs_.capacity() > std::max(kSmall, 4 * runs_.size())) runs_.shrink_to_fit();
  }
  static void fit(Run& run) {
    if (run.capacity() <= std::max(kSmall, 4 * run.size())) return;
    Run smaller;
    smaller.reserve(std::max(kSmall, run.size()));
    smaller.assign(run.begin(), run.end());
    run.swap(smaller);
  }

  std::vector<Run> runs_;
  std::size_t size_ = 0;
};

}  // namespace paxledger
