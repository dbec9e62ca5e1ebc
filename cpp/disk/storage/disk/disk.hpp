// The file operations of storage, which the simulator implements, too.
//
// Paths are absolute or relative to the process, separated by '/'. Errors name the operation, the
// path and the system's reason. After `disk_full` the operation may be repeated; a write may have
// written a part. Do not repeat an operation after `io`: after a failed write or sync it is unknown
// what the disk holds, and a later successful sync proves nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace paxledger::storage {

// A disk writes a sector completely or not at all.
inline constexpr std::size_t kSectorBytes = 512;

// An open file; closed by its destructor. Distinct File objects may be used from distinct threads,
// also on one path.
class File {
 public:
  virtual ~File() = default;

  // Writes all of `data`; the file grows if necessary. Not durable before sync().
  virtual Result<void> write_at(std::uint64_t offset, std::string_view data) = 0;

  // Returns the number of bytes read, which is less than requested only at the end of the file.
  virtual Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) = 0;

  virtual Result<std::uint64_t> size() = 0;
  virtual Result<void> truncate(std::uint64_t bytes) = 0;

  // Allocates space for a file of `bytes`, if the file system supports it. Fails if there is none.
  virtual Result<void> reserve(std::uint64_t bytes) = 0;

  // Starts writing these bytes to the disk without waiting, so that a later sync has little to do
  // and does not delay the syncs of other files. Only a hint.
  virtual void start_writeback(std::uint64_t offset, std::uint64_t bytes) = 0;

  // Frees the memory that caches the synced bytes. Only a hint.
  virtual void drop_cache() {}

  // Whether nobody else can read the file: it has no name or hard link, and is not open elsewhere.
  virtual bool is_abandoned() { return false; }
  // Returns once all earlier writes, and the file's size, survive a power loss (fdatasync).
  virtual Result<void> sync() = 0;
};

// Held until destroyed, or until the process ends.
class FileLock {
 public:
  virtual ~FileLock() = default;
};

// Thread-safe.
class Disk {
 public:
  virtual ~Disk() = default;

  enum class Access : std::uint8_t {
    read,    // the file must exist
    write,   // the file must exist; reads and writes
    create,  // the file must not exist; reads and writes
  };
  virtual Result<std::unique_ptr<File>> open(const std::string& path, Access access) = 0;

  virtual Result<bool> exists(const std::string& path) = 0;
  // The names in a directory, sorted, without "." and "..".
  virtual Result<std::vector<std::string>> list(const std::string& path) = 0;
  // Replaces `to` if it exists.
  virtual Result<void> rename(const std::string& from, const std::string& to) = 0;
  virtual Result<void> remove(const std::string& path) = 0;
  virtual Result<void> make_directories(const std::string& path) = 0;
  // Afterwards creations, renames and removals in this directory survive a power loss.
  virtual Result<void> sync_directory(const std::string& path) = 0;

  // Locks the file `path`, and creates it if missing. Errors: configuration if another process
  // holds the lock (the message names it), io.
  virtual Result<std::unique_ptr<FileLock>> lock(const std::string& path) = 0;
  // As lock(), but writes nothing, and other readers may hold the lock too.
  virtual Result<std::unique_ptr<FileLock>> lock_to_read(const std::string& path) {
    return lock(path);
  }
};

[[nodiscard]] std::string parent_of(const std::string& path);

// Reads a file, but at most `bytes_max`.
Result<std::string> read_file(Disk& disk, const std::string& path,
                              std::uint64_t bytes_max = UINT64_MAX);

}  // namespace paxledger::storage
