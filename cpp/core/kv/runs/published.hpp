// The key `published`, the one ordinary key of a run list (run_list.hpp).
//
// Each command that adds messages overwrites it with their runs. So watches and the index of the
// history find every run, also after the list has dropped it. Deleting the key deletes the list.
// Nodes refuse a client's put of it.
//
//   {"height":7,"command":0,"time_ms":1799000000000,"runs":[[first,count,index,bytes,is_large],…]}
//
// After a restore or a conversion, its value is `null` until the next publish.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/runs/run.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kNothingPublished = "null";

[[nodiscard]] std::string published_key_of(std::string_view list);
// Returns the list whose key `published` this is, or "" for any other key.
[[nodiscard]] std::string_view list_of_published(std::string_view key);

// Precondition: there are runs, and all are of one command.
[[nodiscard]] std::string encode_published(std::span<const Run> runs);
// Returns no run for a value that encode_published() has not made.
[[nodiscard]] std::vector<Run> parse_published(std::string_view value);

}  // namespace paxledger::kv
