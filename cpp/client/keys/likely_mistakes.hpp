// Refuses requests that are valid, but would lose data or give a wrong result unless the user means
// them. Python, the C++ library, the command line and the console all ask here. The etcd front does
// not, because it keeps etcd's semantics.
//
// Each error ends with `way_to_insist`, which the interface spells in its own words.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/async.hpp"
#include "client/transport/client.hpp"
#include "core/kv/key_range.hpp"

namespace paxledger::client {

// Refuses a deletion with an empty prefix or without any bound, as from a variable that is not set.
// Errors: bad_request.
[[nodiscard]] Result<void> check_deletion_is_bounded(const kv::KeyRange& range,
                                                     std::optional<std::string_view> prefix,
                                                     std::string_view way_to_insist);

// Refuses a number as the operand of <, <=, > or >=, because values are ordered as bytes. Digits
// with a leading zero pass: they are padded to sort that way. Errors: bad_request.
[[nodiscard]] Result<void> check_ordered_operand(std::string_view operand,
                                                 std::string_view way_to_insist);

// A range that is deleted only if it has no key of a topic or a lock. No undo restores those.
struct RangeDeletion {
  kv::KeyRange range;
  std::string way_to_insist;
};

// Reads the keys of the ranges, up to the first one of a topic or a lock. The deadline applies to
// each page. Errors: bad_request, and those of the reads.
Async<Outcome> check_spares_topics_and_locks(Client& client, std::vector<RangeDeletion> deletions,
                                             CallOptions call);

}  // namespace paxledger::client
