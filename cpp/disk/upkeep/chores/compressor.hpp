// Compresses the closed block files, one after the other, with processor time that is left over.
// A file stays plain if a sample shows that it would hardly shrink.
#pragma once

#include "disk/upkeep/context.hpp"

namespace paxledger::upkeep {

Task<> compress_block_files(Context& context);

}  // namespace paxledger::upkeep
