// The lines of an export of the release 6ae62e5. Its header has version 1, and no `last_block`.
//
//   block := {"height": n, "time": text, "hash": hex, "previous": hex, "nonce": n, "work_bits": n,
//             "operations": [text…], "octets": hex}
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "old_data/old_block.hpp"

namespace paxledger::old_data {

// Appends the block of a line, and returns its size. The other members must be what that release
// wrote about it. Errors: damaged.
[[nodiscard]] Result<std::uint64_t> append_old_export_line(OldHead& head, std::string_view line);

}  // namespace paxledger::old_data
