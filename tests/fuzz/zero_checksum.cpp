// Replaces cpp/disk/storage/disk/crc32c.cpp. Every checksum is 0 here, so a mutated file stays
// valid and reaches the code behind the check. A mutation of the stored checksum still makes the
// check fail.
#include "disk/storage/disk/crc32c.hpp"

namespace paxledger::storage {

std::uint32_t crc32c(std::string_view /*data*/, std::uint32_t /*before*/) {
  return 0;
}

}  // namespace paxledger::storage
