// The disk of the archive, which is often a network mount, and hangs while its server is away.
//
// No signal ends a file operation that hangs. So a thread of its own carries each one out, and the
// caller can stop waiting for it. That thread works on copies, and on nothing but the archive. An
// operation that ends late therefore does no more than one that a crash has interrupted.
#pragma once

#include <chrono>
#include <memory>

#include "disk/storage/disk/disk.hpp"

namespace paxledger::storage {

// Guarantees:
//  1. A call fails with `io` if its operation has not ended within the timeout. The timeout then
//     doubles, at most five times, so that an archive that is only slow still gets its files.
//  2. A call from a background thread fails with `shutting_down` once that is told to stop.
//  3. While an abandoned operation runs, all calls fail at once. So none overtakes another.
//  4. Closing a file and destroying this object never wait for the archive.
// Locks are not supported.
class ArchiveDisk final : public Disk {
 public:
  explicit ArchiveDisk(std::shared_ptr<Disk> disk,
                       std::chrono::milliseconds timeout = std::chrono::seconds(10));
  ArchiveDisk(const ArchiveDisk&) = delete;
  ArchiveDisk& operator=(const ArchiveDisk&) = delete;

  Result<std::unique_ptr<File>> open(const std::string& path, Access access) override;
  Result<bool> exists(const std::string& path) override;
  Result<std::vector<std::string>> list(const std::string& path) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<void> remove(const std::string& path) override;
  Result<void> make_directories(const std::string& path) override;
  Result<void> sync_directory(const std::string& path) override;
  Result<std::unique_ptr<FileLock>> lock(const std::string& path) override;

 private:
  class Worker;
  class ArchivedFile;

  std::shared_ptr<Worker> worker_;  // shared with the open files
};

}  // namespace paxledger::storage
