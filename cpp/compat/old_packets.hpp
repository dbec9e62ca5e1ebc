// Where client protocol 1 differs from today's (docs/spec/client-protocol.md):
//
//  1. Packets and commands begin with version 1.
//  2. Requests and commands are of the kinds 1 to 5 and 1 to 6. A scan has no `at`.
//  3. Codes end at `repairing`. The status has other fields.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "core/kv/commands/layout.hpp"

namespace paxledger::compat {

// A packet of requests in today's encoding; nothing unless it has version 1. What is malformed
// stays so, for wire::decode_requests to refuse. Commands are unchanged.
[[nodiscard]] std::optional<SharedBytes> import_old_packet(const SharedBytes& packet);
// Precondition: `packet` is from wire::ReplyWriter.
[[nodiscard]] std::string export_old_packet(std::string packet);

// Errors: bad_request, too_large.
[[nodiscard]] Result<kv::Layout> read_old_command(std::string_view bytes);

// The status as protocol 1 has it: the old fields, a ballot without its epoch, and `keys` less
// `hidden_keys`. Precondition: `json` is the status of this node.
[[nodiscard]] std::string old_status(std::string_view json, std::uint64_t hidden_keys);

}  // namespace paxledger::compat
