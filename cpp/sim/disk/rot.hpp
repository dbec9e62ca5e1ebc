// Damage to one file of blocks, index, base or snapshots.
#pragma once

#include <optional>
#include <string>

#include "base/prng.hpp"
#include "disk/storage/directory.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::sim {

struct Rot {
  enum class Kind : std::uint8_t { flipped, cut, deleted, bad_sector };

  Kind kind = Kind::flipped;
  std::string path;
  std::uint64_t offset = 0;

  // Returns nothing if the disk has no such file.
  [[nodiscard]] static std::optional<Rot> draw(const SimulatedDisk& disk,
                                               const storage::DirectoryPaths& paths,
                                               bool is_running, Prng& random);
  void apply(SimulatedDisk& disk) const;
  [[nodiscard]] std::string text() const;
};

}  // namespace paxledger::sim
