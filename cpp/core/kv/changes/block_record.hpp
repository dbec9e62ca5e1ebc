// What applying a block came to, for the history on disk (disk/history/store.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/kv/commands/outcome.hpp"
#include "core/kv/state_machine.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::kv {

// A put or a delete of one key. Does not own its bytes.
struct KeyChange {
  std::string_view key;
  Revision revision;
  bool deleted = false;
  // The numbers of the entry that this change replaced; 0 if the key was absent. For
  // an adopted key, only `previous` is 0.
  Revision previous;
  Revision created;
  std::uint64_t version = 0;
};

// In the order in which they were added, and in few allocations.
class KeyChanges {
 public:
  void add(const KeyChange& change);
  void add_all(const KeyChanges& other);
  void reserve(std::size_t count);

  [[nodiscard]] std::size_t size() const { return items_.size(); }
  [[nodiscard]] std::size_t key_bytes() const { return keys_.size(); }
  [[nodiscard]] std::string_view key(std::size_t index) const {
    return {keys_.data() + items_[index].key_at, items_[index].key_size};
  }
  void prefetch(std::size_t index) const { __builtin_prefetch(&items_[index]); }
  [[nodiscard]] KeyChange operator[](std::size_t index) const {
    const Item& item = items_[index];
    return {key(index),    item.revision, item.deleted != 0,
            item.previous, item.created,  item.version};
  }

 private:
  struct Item {
    std::uint64_t key_at : 48;
    std::uint64_t key_size : 15;
    std::uint64_t deleted : 1;
    Revision revision;
    Revision previous;
    Revision created;
    std::uint64_t version;
  };
  std::vector<Item> items_;
  std::string keys_;
};

struct BlockRecord {
  Height height;
  Timestamp time;
  Digest hash;
  Revision revision;     // after the block
  std::string outcomes;  // core/kv/commands/outcome.hpp
  KeyChanges changes;
  // The further changes: what range deletes removed. Listing those keys may take long.
  std::vector<std::pair<Revision, Tree>> deleted;
};

// Makes the record of one block, command by command.
class BlockRecorder {
 public:
  // `store` is the state before the block, and is used until finish().
  BlockRecorder(const ledger::Block& block, const StateMachine& store);

  // For a command that the state machine did not run.
  void add(ErrorCode code) { outcomes_.add(code, store_.revision()); }
  void add(const Command& command, const Effect& effect);
  [[nodiscard]] BlockRecord finish();

 private:
  std::uint64_t user_of(std::string_view owner, std::string_view client);

  const StateMachine& store_;
  BlockRecord record_;
  OutcomeWriter outcomes_;
  std::string note_;  // of the last command
  std::map<std::string, std::uint64_t, std::less<>>
      users_;  // by Author::text(), with keys for names
};

}  // namespace paxledger::kv
