// Why the state machine refuses a command. Sessions keep it, so it is part of the signed state:
//
//   refusal := 0:u8 reason:u8 lease:u64 key       from cluster version 3 on
//            | sentence                           in cluster version 2
//
// A node that replays blocks of version 2 must come to the same sentences. So never reword one:
// add a second table for clients instead. tests/unit/kv/refusal_test.cpp pins the bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/result.hpp"

namespace paxledger::kv {

// Does not own its bytes.
struct Refusal {
  Reason reason = Reason::key_written_twice;
  LeaseId lease;
  std::string_view key;

  [[nodiscard]] std::string encode() const;
  // Nothing if the bytes are a sentence.
  [[nodiscard]] static std::optional<Refusal> parse(std::string_view bytes);
  // The code and the sentence.
  [[nodiscard]] Error error() const;
};

}  // namespace paxledger::kv
