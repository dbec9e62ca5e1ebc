// Reads the answer to a client's question about the past from the disk.
#pragma once

#include "servers/node/service/block_reads.hpp"

namespace paxledger::upkeep {
class Upkeep;
}

namespace paxledger::node {

// Does a bounded amount of work. If the page is Unfinished, call it again with the same read.
// Errors: pruned, repairing, bad_request, too_large (a view that must be whole).
[[nodiscard]] Result<HistoryPage> read_history_page(upkeep::Upkeep& upkeep,
                                                    const HistoryRead& asked);

}  // namespace paxledger::node
