// What nodes ask each other in a paxos::UpkeepMessage (docs/spec/peer-protocol.md).
//
//   message := kind:u8 field*        `kind` is the index in Message; the fields are in their order
//
// Numbers and flags are unsigned LEB128. Bytes and lists follow their length. A later program may
// append fields, and add kinds. A message may end before any of its `appended_fields`, which then
// keep their defaults.
#pragma once

#include <optional>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "disk/storage/height_range.hpp"
#include "disk/upkeep/status.hpp"

namespace paxledger::upkeep {

// The answer of a node that cannot read its disk just now, or does not know the question.
struct Unable {
  static auto fields(auto& /*self*/) { return std::tie(); }
};

// What a node holds. It is both the question and its answer.
struct Holdings {
  struct Gap {
    Hole::Part part = Hole::Part::blocks;
    storage::HeightRange heights;

    static auto fields(auto& self) { return std::tie(self.part, self.heights); }
    bool operator==(const Gap&) const = default;
  };

  Height first_block;  // kHeightMax if it has none
  Height first_indexed;
  std::vector<Gap> gaps;
  bool is_catching_up = false;
  std::uint64_t age_max_us = UINT64_MAX;  // with `bytes_max`, the sender's setting `history`
  std::uint64_t bytes_max = UINT64_MAX;
  std::uint64_t last_backup_us = 0;
  Height marked_first{0};  // kv::PruneMark::first of its state. Programs before 0.6.0 omit it.
  // A node with kept messages tells the leader more (disk/upkeep/messages/carrier.hpp).
  Height wanted_first{0};  // where its history would begin, if the pin holds that back
  std::uint64_t room_bytes = UINT64_MAX;  // that its disk has for carries
  Height asked_first{0};                  // as in Situation

  static auto fields(auto& self) {
    return std::tie(self.first_block, self.first_indexed, self.gaps, self.is_catching_up,
                    self.age_max_us, self.bytes_max, self.last_backup_us);
  }
  static auto appended_fields(auto& self) {
    return std::tie(self.marked_first, self.wanted_first, self.room_bytes, self.asked_first);
  }
  bool operator==(const Holdings&) const = default;
};

// Asks for the highest blocks of a range that the peer can read: one, and more while they fit.
struct AskBlocks {
  storage::HeightRange heights;
  std::uint64_t bytes_max = 0;

  static auto fields(auto& self) { return std::tie(self.heights, self.bytes_max); }
};

struct OldBlocks {
  Height first;
  std::vector<SharedBytes> blocks;  // none: the peer has none of the range

  static auto fields(auto& self) { return std::tie(self.first, self.blocks); }
};

// Asks for the index of the highest blocks of a range that one segment of the peer has.
struct AskIndex {
  storage::HeightRange heights;
  std::uint64_t offset = 0;
  std::uint64_t bytes_max = 0;  // 0: the digest alone

  static auto fields(auto& self) { return std::tie(self.heights, self.offset, self.bytes_max); }
};

struct IndexPiece {
  storage::HeightRange heights;  // empty: the peer has none of the range
  bool is_confirmed = false;
  std::uint64_t size = 0;  // of history::segment_bytes() for these heights
  std::string digest;      // their SHA-256
  std::string bytes;       // those that were asked for

  static auto fields(auto& self) {
    return std::tie(self.heights, self.is_confirmed, self.size, self.digest, self.bytes);
  }
};

// Asks for values that the base of this height needs.
struct AskValues {
  struct Put {
    std::string key;
    Revision revision;

    static auto fields(auto& self) { return std::tie(self.key, self.revision); }
  };

  Height base;
  std::vector<Put> puts;

  static auto fields(auto& self) { return std::tie(self.base, self.puts); }
};

struct OldValues {
  enum class State : std::uint8_t {
    confirmed,
    unconfirmed,
    unknown,  // The peer's history begins later.
    pruned,   // The peer's history reaches as far back, is whole, and lacks the value too.
    in_hole,
  };
  struct Value {
    State state = State::unknown;
    LeaseId lease;
    std::string bytes;

    static auto fields(auto& self) { return std::tie(self.state, self.lease, self.bytes); }
  };

  std::vector<Value> values;  // for the first of the puts, and more while they fit

  static auto fields(auto& self) { return std::tie(self.values); }
};

// Never change the order.
using Message = std::variant<Unable, Holdings, AskBlocks, OldBlocks, AskIndex, IndexPiece,
                             AskValues, OldValues>;

inline constexpr std::size_t kListItemsMax = 4096;

[[nodiscard]] SharedBytes encode_message(const Message& message);
// Malformed bytes and an unknown kind give Unable.
[[nodiscard]] Message decode_message(std::string_view bytes);

}  // namespace paxledger::upkeep
