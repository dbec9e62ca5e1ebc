// The admin action "messages", with which a backup gets the bytes of kept messages
// (core/kv/runs/placed_messages.hpp, docs/spec/client-protocol.md).
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "core/kv/runs/placed_messages.hpp"

namespace paxledger::node {

// Errors: bad_request.
[[nodiscard]] Result<kv::PlacesQuery> parse_places_query(std::string_view json);

// Returns encoded blocks from a height on, about as many bytes as it is told, or none.
using ReadBlocks = std::function<Result<std::vector<SharedBytes>>(Height, std::size_t)>;

// Answers for as many places as a bounded amount of work allows, but at least for one. The answer
// is not signed yet.
[[nodiscard]] kv::PlacesAnswer answer_places(const kv::PlacesQuery& query, const ReadBlocks& read);

}  // namespace paxledger::node
