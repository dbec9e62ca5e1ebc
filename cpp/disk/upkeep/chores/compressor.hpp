// Compresses the closed block files, one after the other, with processor time that is left over.
#pragma once

#include "disk/upkeep/context.hpp"

namespace paxledger::upkeep {

Task<> compress_block_files(Context& context);

}  // namespace paxledger::upkeep
