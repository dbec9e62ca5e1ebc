// The real disk.
#pragma once

#include "disk/storage/disk/disk.hpp"

namespace paxledger::storage {

// Implements Disk with POSIX calls. Thread-safe. Opening, reading, writing, syncing and changing a
// directory note progress with the watchdog when they return.
class PosixDisk final : public Disk {
 public:
  Result<std::unique_ptr<File>> open(const std::string& path, Access access) override;
  Result<bool> exists(const std::string& path) override;
  Result<std::vector<std::string>> list(const std::string& path) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<void> remove(const std::string& path) override;
  Result<void> make_directories(const std::string& path) override;
  Result<void> sync_directory(const std::string& path) override;
  Result<std::unique_ptr<FileLock>> lock(const std::string& path) override;
  Result<std::unique_ptr<FileLock>> lock_to_read(const std::string& path) override;
};

}  // namespace paxledger::storage
