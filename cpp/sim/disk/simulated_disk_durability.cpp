// What survives on a simulated disk: syncs, power failures and flipped bits.
#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::sim {

using storage::kSectorBytes;

namespace {

void flip_bits(char& byte, unsigned char mask) {
  byte = static_cast<char>(static_cast<unsigned char>(byte) ^ mask);
}

}  // namespace

void SimulatedDisk::Inode::write(std::uint64_t offset, std::string_view bytes) {
  const std::uint64_t end = offset + bytes.size();
  forget_flips(offset, end);
  if (end > seen.size()) {
    seen.resize(end);
    resized = true;
  }
  seen.replace(offset, bytes.size(), bytes);
  if (!dirty.empty() && dirty.back().to == offset) {
    dirty.back().to = end;
  } else {
    dirty.push_back({offset, end});
  }
}

// A write removes earlier flips, whatever happens to the write.
void SimulatedDisk::Inode::forget_flips(std::uint64_t from, std::uint64_t to) {
  unreadable.erase(unreadable.lower_bound(from), unreadable.lower_bound(to));
  auto flip = flips.lower_bound(from);
  while (flip != flips.end() && flip->first < to) {
    if (flip->second.durable) flip_bits(durable[flip->first], flip->second.mask);
    flip = flips.erase(flip);
  }
}

// Copies a range from the cache to the disk.
void SimulatedDisk::Inode::carry(std::uint64_t from, std::uint64_t to) {
  to = std::min<std::uint64_t>({to, seen.size(), durable.size()});
  if (from >= to) return;
  durable.replace(from, to - from, seen, from, to - from);
  for (auto flip = flips.lower_bound(from); flip != flips.end() && flip->first < to; ++flip) {
    flip->second.durable = true;
  }
}

void SimulatedDisk::Inode::sync() {
  if (resized) durable.resize(seen.size());
  for (const Range& range : dirty) carry(range.from, range.to);
  dirty.clear();
  resized = false;
}

std::vector<std::uint64_t> SimulatedDisk::Inode::dirty_sectors() const {
  std::vector<std::uint64_t> sectors;
  for (const Range& range : dirty) {
    for (std::uint64_t at = range.from / kSectorBytes; at * kSectorBytes < range.to; ++at) {
      sectors.push_back(at);
    }
  }
  std::sort(sectors.begin(), sectors.end());
  sectors.erase(std::unique(sectors.begin(), sectors.end()), sectors.end());
  return sectors;
}

void SimulatedDisk::fail_no_more() {
  const std::lock_guard lock(mutex_);
  fail_sync_of_.reset();
  fail_write_of_.reset();
  fail_reads_of_.reset();
}

void SimulatedDisk::lose_content(Inode& inode, Unsynced unsynced, Prng& random) {
  if (unsynced == Unsynced::kept) {
    inode.durable.resize(inode.seen.size());
    inode.carry(0, inode.seen.size());
  } else if (unsynced != Unsynced::lost) {
    const bool resizes = inode.resized && random.chance(1, 2);
    if (resizes) inode.durable.resize(inode.seen.size());
    for (const std::uint64_t sector : inode.dirty_sectors()) {
      const std::uint64_t start = sector * kSectorBytes;
      const std::uint64_t end =
          std::min({(sector + 1) * kSectorBytes, std::uint64_t{inode.seen.size()},
                    std::uint64_t{inode.durable.size()}});
      if (start >= end || random.chance(1, 2)) continue;
      std::uint64_t count = end - start;
      if (unsynced == Unsynced::torn && random.chance(1, 2)) count = random.below(count);
      inode.carry(start, start + count);
    }
  }
  inode.seen = inode.durable;
  inode.dirty.clear();
  inode.resized = false;
  std::erase_if(inode.flips, [&](const auto& flip) {
    return !flip.second.durable || flip.first >= inode.seen.size();
  });
}

void SimulatedDisk::power_loss(Unsynced unsynced, Prng& random) {
  const std::lock_guard lock(mutex_);
  for (const Change& change : pending_) {
    const bool survives =
        unsynced == Unsynced::kept || (unsynced != Unsynced::lost && random.chance(1, 2));
    // A change of a file is lost if the creation of that file was lost.
    const bool possible = change.removed.empty() || durable_.contains(change.removed);
    if (survives && possible) apply(durable_, change);
  }
  pending_.clear();
  seen_ = durable_;
  std::set<Inode*> done;
  for (auto& [path, inode] : seen_) {
    if (done.insert(inode.get()).second) lose_content(*inode, unsynced, random);
  }
  locked_.clear();
  ++start_id_;
  crash_at_ = UINT64_MAX;
}

void SimulatedDisk::restart() {
  const std::lock_guard lock(mutex_);
  locked_.clear();
  ++start_id_;
  crash_at_ = UINT64_MAX;
}

void SimulatedDisk::flip(const std::string& path, std::uint64_t offset, unsigned char mask) {
  const std::lock_guard lock(mutex_);
  const auto found = seen_.find(path);
  invariant(found != seen_.end(), "the file is there: " + path);
  Inode& inode = *found->second;
  invariant(offset < inode.seen.size(), "bits are flipped within a file");
  Inode::Flipped& flipped = inode.flips[offset];
  const bool durable = flipped.mask == 0 ? offset < inode.durable.size() : flipped.durable;
  flip_bits(inode.seen[offset], mask);
  if (durable) flip_bits(inode.durable[offset], mask);
  flipped = {static_cast<unsigned char>(flipped.mask ^ mask), durable};
  if (flipped.mask == 0) inode.flips.erase(offset);
}

std::vector<SimulatedDisk::Flip> SimulatedDisk::flips() const {
  const std::lock_guard lock(mutex_);
  std::vector<Flip> flips;
  for (const auto& [path, inode] : seen_) {
    for (const auto& [offset, flip] : inode->flips) flips.push_back({path, offset, flip.mask});
  }
  return flips;
}

void SimulatedDisk::note_copied(const Flip& flip) {
  const std::lock_guard lock(mutex_);
  Inode& inode = *seen_.at(flip.path);
  inode.flips.try_emplace(flip.offset,
                          Inode::Flipped{flip.mask, flip.offset < inode.durable.size()});
}

void SimulatedDisk::break_sector(const std::string& path, std::uint64_t offset) {
  const std::lock_guard lock(mutex_);
  seen_.at(path)->unreadable.insert(offset);
}

void SimulatedDisk::lose(const std::string& path) {
  const std::lock_guard lock(mutex_);
  const auto is_lost = [&path](const std::string& other) {
    return other == path || other.starts_with(path + "/");
  };
  const auto lost_entry = [&](const auto& entry) { return is_lost(entry.first); };
  std::erase_if(seen_, lost_entry);
  std::erase_if(durable_, lost_entry);
  std::erase_if(directories_, is_lost);
  std::erase_if(pending_, [&](const Change& change) {
    return is_lost(change.added) || is_lost(change.removed);
  });
}

}  // namespace paxledger::sim
