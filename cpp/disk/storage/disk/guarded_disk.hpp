// A disk that stops writing once the data directory of a running node is deleted.
//
// Linux lets a process write and sync a file that has no name. A node whose log was deleted would
// acknowledge writes that end with the process. It must not exit either, because its memory may
// hold the last copy of the state. A node with a full disk already behaves as needed: it accepts
// nothing, leaves the lead to another, and serves reads. So this disk turns full for good.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <mutex>
#include <optional>
#include <string>

#include "base/os/task_thread.hpp"
#include "disk/storage/disk/posix_disk.hpp"

namespace paxledger::storage {

// Watches the files that are open with Access::write in the folder of the log. The log closes such
// a file before it renames or removes it.
//
// Guarantees:
//  1. is_deleted() becomes true, and stays so, when the path of such a file no longer leads to it.
//     A thread checks that each second, and so does each change of a directory that fails.
//  2. From then on writes, and changes of directories, fail with `disk_full`. So nothing is touched
//     that somebody has put at the old path. Open files can still be read, cut and synced.
// The disk must outlive its files.
class GuardedDisk final : public Disk {
 public:
  explicit GuardedDisk(std::string log_folder);

  // Returns the result of the last check, and does not wait.
  [[nodiscard]] bool is_deleted() const { return is_deleted_; }
  // Checks now, which waits for the disk.
  bool check_deleted();

  Result<std::unique_ptr<File>> open(const std::string& path, Access access) override;
  Result<bool> exists(const std::string& path) override;
  Result<std::vector<std::string>> list(const std::string& path) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<void> remove(const std::string& path) override;
  Result<void> make_directories(const std::string& path) override;
  Result<void> sync_directory(const std::string& path) override;
  Result<std::unique_ptr<FileLock>> lock(const std::string& path) override;
  Result<std::unique_ptr<FileLock>> lock_to_read(const std::string& path) override;

 private:
  class GuardedFile;
  struct Watched {
    std::string path;
    std::uint64_t inode = 0;
  };
  using Watch = std::optional<std::list<Watched>::iterator>;

  Watch watch(const std::string& path);
  void unwatch(Watch watch);
  [[nodiscard]] Error refusal() const;
  template <class Change>
  auto guard(Change change) -> decltype(change());

  PosixDisk disk_;
  const std::string log_folder_;
  std::atomic<bool> is_deleted_ = false;
  std::mutex mutex_;  // held during a check, so that no watched file is closed and renamed
  std::list<Watched> watched_;
  // Declared last, so that it stops first.
  os::TaskThread thread_{os::background_work("disk guard")};
};

}  // namespace paxledger::storage
