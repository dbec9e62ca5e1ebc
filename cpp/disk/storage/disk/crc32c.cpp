#include "disk/storage/disk/crc32c.hpp"

#include <isa-l/crc.h>

#include <algorithm>

namespace paxledger::storage {

std::uint32_t crc32c(std::string_view data, std::uint32_t before) {
  constexpr std::size_t kPieceMax = std::size_t{1} << 30;  // the library counts in int
  std::uint32_t state = ~before;
  while (!data.empty()) {
    const std::string_view piece = data.substr(0, std::min(data.size(), kPieceMax));
    // The library takes a pointer to non-const but only reads.
    auto* start = reinterpret_cast<unsigned char*>(const_cast<char*>(piece.data()));
    state = crc32_iscsi(start, static_cast<int>(piece.size()), state);
    data.remove_prefix(piece.size());
  }
  return ~state;
}

}  // namespace paxledger::storage
