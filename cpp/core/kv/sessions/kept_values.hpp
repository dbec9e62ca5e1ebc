// What transactions have read, kept so that a repeated one returns its first result.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

// Invariant: the values take at most limit(), each counted with kValueBytes more. The oldest go
// first: their clients have probably got them, and have had no reason to acknowledge them.
class KeptValues {
 public:
  static constexpr std::uint64_t kBytesMax = std::uint64_t{64} << 20;
  static constexpr std::uint64_t kValueBytes = 256;

  // `order` rises with each call.
  void keep(SessionId session, Sequence sequence, std::uint64_t order, SharedBytes value);
  [[nodiscard]] std::optional<SharedBytes> find(SessionId session, Sequence sequence) const;
  void forget(SessionId session, Sequence through = Sequence(UINT64_MAX));
  void forget_all();

  void set_limit(Tree& tree, std::uint64_t bytes);
  [[nodiscard]] std::uint64_t limit() const { return limit_; }
  // The part of Tree::memory_bytes() that save() has added.
  [[nodiscard]] std::uint64_t bytes_in_tree() const { return bytes_in_tree_; }

  // As those of Sessions.
  void save(Tree& tree);
  [[nodiscard]] bool load(const Tree& tree);

  void hash_into(StateHasher& hasher) const;

 private:
  using Key = std::pair<SessionId, Sequence>;
  struct Value {
    std::uint64_t order = 0;
    SharedBytes bytes;
  };
  using Values = std::map<Key, Value>;
  Values::iterator erase(Values::iterator value);
  void trim();

  Values values_;
  std::map<std::uint64_t, Key> by_order_;
  std::uint64_t bytes_ = 0;
  std::uint64_t limit_ = kBytesMax;
  std::uint64_t bytes_in_tree_ = 0;
  std::uint64_t saved_order_ = 0;
  std::vector<Key> erased_;  // of those in the tree
};

}  // namespace paxledger::kv
