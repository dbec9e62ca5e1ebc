// A map of bounded size, which forgets the entries that were used least recently.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <optional>
#include <utility>

namespace paxledger::zeromq {

template <class Key, class Value>
class RecentMap {
 public:
  static constexpr std::size_t kBytesEach = 256;  // about what an entry takes by itself

  explicit RecentMap(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Replaces an entry with the same key. `bytes` is the memory that the value owns.
  void put(const Key& key, Value value, std::size_t bytes = 0) {
    take(key);
    if (kBytesEach + bytes > bytes_max_) return;
    by_key_.emplace(key,
                    by_use_.insert(by_use_.end(), {key, std::move(value), kBytesEach + bytes}));
    bytes_ += kBytesEach + bytes;
    while (bytes_ > bytes_max_) take(by_use_.front().key);
  }

  // Counts as a use. Returns null if the key is missing. The next put() may end the value.
  [[nodiscard]] Value* find(const Key& key) {
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) return nullptr;
    by_use_.splice(by_use_.end(), by_use_, found->second);
    return &found->second->value;
  }

  // Removes an entry, and returns its value.
  std::optional<Value> take(const Key& key) {
    const auto found = by_key_.extract(key);
    if (!found) return std::nullopt;
    std::optional<Value> value = std::move(found.mapped()->value);
    bytes_ -= found.mapped()->bytes;
    by_use_.erase(found.mapped());
    return value;
  }

  void clear() {
    by_key_.clear();
    by_use_.clear();
    bytes_ = 0;
  }

 private:
  struct Item {
    Key key;
    Value value;
    std::size_t bytes = 0;
  };

  const std::size_t bytes_max_;
  std::list<Item> by_use_;  // the most recent last
  std::map<Key, typename std::list<Item>::iterator> by_key_;
  std::size_t bytes_ = 0;
};

}  // namespace paxledger::zeromq
