#include "disk/storage/snapshots/snapshot_store.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "disk/storage/disk/atomic_write.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/disk/salvaged_file.hpp"
#include "disk/storage/recovery/quarantine.hpp"

namespace paxledger::storage {

SnapshotStore::SnapshotStore(Disk& disk, const DirectoryPaths& paths, std::set<Height> heights)
    : disk_(disk),
      directory_(paths.snapshots()),
      quarantine_(paths.quarantine()),
      heights_(std::move(heights)) {}

std::string SnapshotStore::path_of(Height height, std::string_view suffix) const {
  return directory_ + "/" + height_name(height, suffix);
}

Height SnapshotStore::newest() const {
  const std::lock_guard lock(mutex_);
  return heights_.empty() ? Height(0) : *heights_.rbegin();
}

std::set<Height> SnapshotStore::heights() const {
  const std::lock_guard lock(mutex_);
  return heights_;
}

// False if it was forgotten before.
bool SnapshotStore::forget(Height height) {
  const std::lock_guard lock(mutex_);
  return heights_.erase(height) > 0;
}

Result<std::uint64_t> SnapshotStore::write(Height height, const Pieces& next, const Pace& pace) {
  std::uint64_t size = 0;
  const auto fill = [&](File& file) -> Result<void> {
    for (;;) {
      if (pace) RETURN_IF_ERROR(pace());
      const auto piece = next();
      invariant(!piece || !piece->empty(), "only the last frame of a snapshot is empty");
      const auto frame = SnapshotFrame::of(height, size, piece ? *piece : std::string_view());
      size = frame.end();
      auto written = write_steadily(file, frame.offset, frame.bytes.view());
      if (!written || frame.is_last()) return written;
    }
  };
  RETURN_IF_ERROR(write_atomically(disk_, path_of(height, kWritingSuffix), path_of(height), fill));
  const std::lock_guard lock(mutex_);
  heights_.insert(height);
  return size;
}

Result<Height> SnapshotStore::trim(Height in_use, const Pace& pace) {
  ASSIGN_OR_RETURN(files, list_heights(disk_, directory_, kSnapshotSuffix));
  // Never give up blocks for a snapshot that somebody has deleted.
  for (const Height height : heights()) {
    if (!std::binary_search(files.begin(), files.end(), height)) forget(height);
  }
  const std::set<Height> all = heights();
  if (all.size() < 2) return Height(0);
  const Height older = *std::next(all.rbegin());
  for (const Height height : files) {
    if (height >= older || height == in_use) continue;
    invariant(std::distance(all.upper_bound(height), all.end()) >= 2,
              "a snapshot goes only when there are two newer ones");
    forget(height);
    RETURN_IF_ERROR(remove_steadily(disk_, path_of(height), pace));
  }
  RETURN_IF_ERROR(remove_heights(disk_, directory_, kPartialSuffix, older));
  return in_use == Height(0) ? older : std::min(older, in_use);
}

Result<void> SnapshotStore::check(Height height, const Pace& pace) {
  const auto read_all = [&]() -> Result<void> {
    ASSIGN_OR_RETURN(file, open_expected(disk_, path_of(height)));
    file->drop_cache();
    ASSIGN_OR_RETURN(reader, SnapshotReader::open(disk_, path_of(height), height));
    return reader.read_all(
        [&](const SharedBytes& /*piece*/) { return pace ? pace() : Result<void>(); });
  };
  auto checked = read_all();
  // Another thread may be removing it.
  if (checked || !heights().contains(height)) return {};
  if (!is_damage(checked.error())) return checked;
  // A file with a bad sector stays until trim(), because the drive may still give it back.
  if (forget(height) && checked.error().code == ErrorCode::damaged) {
    // If this fails, trim() or the next start removes the file.
    (void)quarantine_durably(disk_, directory_, height_name(height, kSnapshotSuffix), quarantine_);
  }
  return Error{ErrorCode::damaged, checked.error().message};
}

Result<SnapshotFrame> SnapshotStore::read(Height height, std::uint64_t offset) {
  if (!heights().contains(height)) {
    height = newest();
    offset = 0;
  }
  if (height == Height(0)) return Error{ErrorCode::not_found, "this node has no snapshot"};
  auto reader = SnapshotReader::open(disk_, path_of(height), height);
  auto frame = reader ? reader->frame_at(offset) : reader.error();
  if (frame || (reader && !is_damage(frame.error()))) return frame;
  // The peer's offset may be wrong instead of the file.
  if (const auto checked = check(height); !checked) {
    return Error{checked.error().code, path_of(height) + ": " + checked.error().message};
  }
  return offset == 0 ? frame : read(Height(0), 0);
}

Result<void> SnapshotStore::quarantine_from(Height first) {
  ASSIGN_OR_RETURN(files, list_heights(disk_, directory_, kSnapshotSuffix));
  for (auto height = files.rbegin(); height != files.rend() && *height >= first; ++height) {
    forget(*height);
    RETURN_IF_ERROR(
        quarantine_durably(disk_, directory_, height_name(*height, kSnapshotSuffix), quarantine_));
  }
  return {};
}

// --- receiving -------------------------------------------------------------------------------

Result<SnapshotStore::Received> SnapshotStore::receive(const SnapshotFrame& frame) {
  if (frame.is_intact() && !received_.complete) {
    if (const auto stored = store_frame(frame); !stored) {
      (void)remove_heights(disk_, directory_, kPartialSuffix);
      receiving_ = Height(0);
      received_ = {};
      return stored.error();
    }
  }
  return frame.height == receiving_ ? received_ : Received();
}

Result<void> SnapshotStore::store_frame(const SnapshotFrame& frame) {
  if (frame.height != receiving_) {
    if (frame.offset != 0) return {};
    ASSIGN_OR_RETURN(intact, resume(frame));
    if (intact == 0) RETURN_IF_ERROR(begin_partial(frame.height));
    receiving_ = frame.height;
    received_.next = intact;
  }
  if (frame.offset != received_.next) return {};
  const std::string path = path_of(frame.height, kPartialSuffix);
  ASSIGN_OR_RETURN(file, disk_.open(path, Disk::Access::write));
  RETURN_IF_ERROR(write_steadily(*file, frame.offset, frame.bytes.view()));
  received_.next = frame.end();
  if (!frame.is_last()) return {};
  RETURN_IF_ERROR(file->sync());
  RETURN_IF_ERROR(disk_.rename(path, path_of(frame.height, kReceivedSuffix)));
  RETURN_IF_ERROR(disk_.sync_directory(directory_));
  received_.complete = true;
  return {};
}

// Returns the length of the intact part of a partial file that starts with `frame`, or 0.
Result<std::uint64_t> SnapshotStore::resume(const SnapshotFrame& frame) {
  const std::string path = path_of(frame.height, kPartialSuffix);
  std::uint64_t end = 0;
  auto reader = SnapshotReader::open(disk_, path, frame.height);
  if (!reader) return end;
  ASSIGN_OR_RETURN(file, disk_.open(path, Disk::Access::write));
  for (;;) {
    const auto kept = reader->frame_at(end);
    if (!kept || kept->is_last() || (end == 0 && kept->bytes != frame.bytes)) break;
    // After a failed sync the kernel may hold clean pages that the disk does not have.
    RETURN_IF_ERROR(write_steadily(*file, end, kept->bytes.view()));
    end = kept->end();
  }
  RETURN_IF_ERROR(file->truncate(end));
  return end;
}

Result<void> SnapshotStore::begin_partial(Height height) {
  RETURN_IF_ERROR(remove_heights(disk_, directory_, kPartialSuffix));
  ASSIGN_OR_RETURN(file, disk_.open(path_of(height, kPartialSuffix), Disk::Access::create));
  return disk_.sync_directory(directory_);
}

}  // namespace paxledger::storage
