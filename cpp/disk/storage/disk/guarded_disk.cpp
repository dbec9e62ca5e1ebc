#include "disk/storage/disk/guarded_disk.hpp"

#include <sys/stat.h>

#include <cerrno>
#include <chrono>
#include <utility>

#include "base/try.hpp"

namespace paxledger::storage {
namespace {

constexpr std::chrono::seconds kGuardInterval{1};
constexpr std::uint64_t kNoInode = 0;

// Returns kNoInode if nothing has this path. Another failure proves nothing, and gives no value.
std::optional<std::uint64_t> inode_at(const std::string& path) {
  struct stat status {};
  if (::stat(path.c_str(), &status) == 0) return status.st_ino;
  if (errno == ENOENT || errno == ENOTDIR) return kNoInode;
  return std::nullopt;
}

}  // namespace

class GuardedDisk::GuardedFile final : public File {
 public:
  GuardedFile(GuardedDisk& disk, std::unique_ptr<File> file, Watch watch)
      : disk_(disk), file_(std::move(file)), watch_(watch) {}
  ~GuardedFile() override { disk_.unwatch(watch_); }

  Result<void> write_at(std::uint64_t offset, std::string_view data) override {
    if (disk_.is_deleted()) return disk_.refusal();
    return file_->write_at(offset, data);
  }
  Result<void> reserve(std::uint64_t bytes) override {
    if (disk_.is_deleted()) return disk_.refusal();
    return file_->reserve(bytes);
  }

  // Callers cut off a refused write and sync what came before. They take a failure there as fatal.
  Result<void> truncate(std::uint64_t bytes) override { return file_->truncate(bytes); }
  Result<void> sync() override { return file_->sync(); }

  Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    return file_->read_at(offset, into);
  }
  Result<std::uint64_t> size() override { return file_->size(); }
  void start_writeback(std::uint64_t offset, std::uint64_t bytes) override {
    file_->start_writeback(offset, bytes);
  }
  void drop_cache() override { file_->drop_cache(); }
  bool is_abandoned() override { return file_->is_abandoned(); }

 private:
  GuardedDisk& disk_;
  std::unique_ptr<File> file_;
  Watch watch_;
};

GuardedDisk::GuardedDisk(std::string log_folder) : log_folder_(std::move(log_folder)) {
  thread_.post([this] {
    while (thread_.sleep(kGuardInterval)) {
      if (check_deleted()) return;
    }
  });
}

// The count of a file's links would miss a directory that was renamed, or replaced by a copy.
bool GuardedDisk::check_deleted() {
  const std::lock_guard locked(mutex_);
  for (const Watched& file : watched_) {
    const auto found = inode_at(file.path);
    if (found && (*found == kNoInode || *found != file.inode)) is_deleted_ = true;
  }
  return is_deleted_;
}

GuardedDisk::Watch GuardedDisk::watch(const std::string& path) {
  if (parent_of(path) != log_folder_) return std::nullopt;
  const auto inode = inode_at(path);
  if (!inode) return std::nullopt;
  const std::lock_guard locked(mutex_);
  return watched_.insert(watched_.end(), Watched{path, *inode});
}

void GuardedDisk::unwatch(Watch watch) {
  if (!watch) return;
  check_deleted();  // The log may begin a new segment before the thread checks again.
  const std::lock_guard locked(mutex_);
  watched_.erase(*watch);
}

Error GuardedDisk::refusal() const {
  return {ErrorCode::disk_full, "the log in " + log_folder_ + " was deleted or moved"};
}

template <class Change>
auto GuardedDisk::guard(Change change) -> decltype(change()) {
  if (is_deleted()) return refusal();
  auto result = change();
  if (!result && check_deleted()) return refusal();
  return result;
}

Result<std::unique_ptr<File>> GuardedDisk::open(const std::string& path, Access access) {
  if (access == Access::read) return disk_.open(path, access);
  ASSIGN_OR_RETURN(file, guard([&] { return disk_.open(path, access); }));
  const Watch watched = access == Access::write ? watch(path) : std::nullopt;
  return std::unique_ptr<File>(std::make_unique<GuardedFile>(*this, std::move(file), watched));
}

Result<bool> GuardedDisk::exists(const std::string& path) {
  return disk_.exists(path);
}

Result<std::vector<std::string>> GuardedDisk::list(const std::string& path) {
  auto names = disk_.list(path);
  if (!names && check_deleted()) return refusal();
  return names;
}

Result<void> GuardedDisk::rename(const std::string& from, const std::string& to) {
  return guard([&] { return disk_.rename(from, to); });
}

Result<void> GuardedDisk::remove(const std::string& path) {
  return guard([&] { return disk_.remove(path); });
}

Result<void> GuardedDisk::make_directories(const std::string& path) {
  check_deleted();  // Otherwise the call below would create the deleted directory again.
  return guard([&] { return disk_.make_directories(path); });
}

Result<void> GuardedDisk::sync_directory(const std::string& path) {
  return guard([&] { return disk_.sync_directory(path); });
}

Result<std::unique_ptr<FileLock>> GuardedDisk::lock(const std::string& path) {
  return guard([&] { return disk_.lock(path); });
}

Result<std::unique_ptr<FileLock>> GuardedDisk::lock_to_read(const std::string& path) {
  return disk_.lock_to_read(path);
}

}  // namespace paxledger::storage
