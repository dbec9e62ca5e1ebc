#include "disk/storage/disk/posix_disk.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <system_error>
#include <thread>
#include <utility>

#include "base/os/descriptor.hpp"
#include "base/os/privacy.hpp"
#include "base/try.hpp"
#include "base/watchdog/watchdog.hpp"

namespace paxledger::storage {

namespace {

constexpr std::chrono::seconds kDescriptorTimeout{10};

Error io_error(const std::string& operation, const std::string& path, int reason) {
  const bool full = reason == ENOSPC || reason == EDQUOT;
  return {full ? ErrorCode::disk_full : ErrorCode::io,
          operation + " " + path + ": " + std::generic_category().message(reason) + " (errno " +
              std::to_string(reason) + ")"};
}

// Drives report lost data with EIO, and file systems with checksums also with the other two.
Error read_error(const std::string& operation, const std::string& path, int reason) {
  Error error = io_error(operation, path, reason);
  if (reason == EIO || reason == EBADMSG || reason == EUCLEAN) error.reason = Reason::bad_sector;
  return error;
}

// A sync that fails for lack of space has lost data, so it cannot be repeated.
Error sync_error(const std::string& operation, const std::string& path, int reason) {
  return {ErrorCode::io, io_error(operation, path, reason).message};
}

// Passes on the result of a system call, whose return is progress of the calling thread.
template <class Number>
Number returned(Number result) {
  watchdog::note_progress();
  return result;
}

// Repeats a call that a signal interrupted.
template <class Call>
auto uninterrupted(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return returned(result);
}

class PosixFile final : public File {
 public:
  PosixFile(std::string path, os::Descriptor descriptor)
      : path_(std::move(path)), descriptor_(std::move(descriptor)) {}

  Result<void> write_at(std::uint64_t offset, std::string_view data) override {
    while (!data.empty()) {
      const auto written = uninterrupted([&] {
        return ::pwrite(descriptor_.get(), data.data(), data.size(), static_cast<off_t>(offset));
      });
      if (written < 0) return io_error("write to", path_, errno);
      // Avoid an endless loop.
      if (written == 0) return io_error("write to", path_, ENOSPC);
      offset += static_cast<std::uint64_t>(written);
      data.remove_prefix(static_cast<std::size_t>(written));
    }
    return {};
  }

  Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    std::size_t done = 0;
    while (done < into.size()) {
      const auto count = uninterrupted([&] {
        return ::pread(descriptor_.get(), into.data() + done, into.size() - done,
                       static_cast<off_t>(offset + done));
      });
      if (count < 0) return read_error("read of", path_, errno);
      if (count == 0) break;
      done += static_cast<std::size_t>(count);
    }
    return done;
  }

  Result<std::uint64_t> size() override {
    struct stat status {};
    if (::fstat(descriptor_.get(), &status) != 0) return io_error("stat of", path_, errno);
    return static_cast<std::uint64_t>(status.st_size);
  }

  Result<void> truncate(std::uint64_t bytes) override {
    const auto done =
        uninterrupted([&] { return ::ftruncate(descriptor_.get(), static_cast<off_t>(bytes)); });
    if (done != 0) return io_error("truncation of", path_, errno);
    return {};
  }

  Result<void> reserve(std::uint64_t bytes) override {
    // Ignore file systems that cannot allocate ahead; later writes report a lack of space.
    const auto reserved = uninterrupted(
        [&] { return ::posix_fallocate(descriptor_.get(), 0, static_cast<off_t>(bytes)); });
    if (reserved == ENOSPC || reserved == EFBIG || reserved == EDQUOT) {
      return io_error("reservation for", path_, reserved);
    }
    return {};
  }

  void start_writeback(std::uint64_t offset, std::uint64_t bytes) override {
    // The next sync reports errors.
    (void)::sync_file_range(descriptor_.get(), static_cast<off_t>(offset),
                            static_cast<off_t>(bytes), SYNC_FILE_RANGE_WRITE);
  }

  void drop_cache() override {
    (void)::posix_fadvise(descriptor_.get(), 0, 0, POSIX_FADV_DONTNEED);
  }

  bool is_abandoned() override {
    const int file = descriptor_.get();
    struct stat status {};
    if (::fstat(file, &status) != 0 || status.st_nlink != 0) return false;
    // Linux grants a write lease only to the sole opener of a file. An open() during the lease
    // sends a signal: SIGURG is ignored, whereas the default SIGIO would end the process.
    return ::fcntl(file, F_SETSIG, SIGURG) == 0 && ::fcntl(file, F_SETLEASE, F_WRLCK) == 0 &&
           ::fcntl(file, F_SETLEASE, F_UNLCK) == 0;
  }

  Result<void> sync() override {
    // Do not repeat it after EINTR: the second result would not cover the first call.
    if (returned(::fdatasync(descriptor_.get())) != 0) return sync_error("sync of", path_, errno);
    return {};
  }

 private:
  std::string path_;
  os::Descriptor descriptor_;
};

class PosixLock final : public FileLock {
 public:
  explicit PosixLock(os::Descriptor descriptor) : descriptor_(std::move(descriptor)) {}

 private:
  os::Descriptor descriptor_;
};

// Waits for a descriptor, because connections may use the last ones until excess ones are closed.
os::Descriptor open_descriptor(const std::string& path, int flags) {
  const auto open = [&] { return ::open(path.c_str(), flags | O_CLOEXEC, 0600); };
  const auto deadline = std::chrono::steady_clock::now() + kDescriptorTimeout;
  int descriptor = uninterrupted(open);
  while (descriptor < 0 && (errno == EMFILE || errno == ENFILE) &&
         std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    descriptor = uninterrupted(open);
  }
  return os::Descriptor(descriptor);
}

// The pid in a lock file, or "unknown".
std::string holder_of(int descriptor) {
  char text[32] = {};
  const auto count = ::pread(descriptor, text, sizeof text - 1, 0);
  const std::string_view view(text, count > 0 ? static_cast<std::size_t>(count) : 0);
  const std::string_view digits = view.substr(0, view.find_first_not_of("0123456789"));
  return digits.empty() ? "unknown" : std::string(digits);
}

Result<void> lock_file(const os::Descriptor& descriptor, const std::string& path, int kind) {
  // `paxledger status` is a reader for a moment, which must not keep a node from starting.
  constexpr int kAttempts = 50;
  constexpr useconds_t kPauseMicroseconds = 20'000;
  bool is_read = true;
  for (int attempt = 0; is_read && attempt < kAttempts; ++attempt) {
    if (attempt > 0) ::usleep(kPauseMicroseconds);
    if (uninterrupted([&] { return ::flock(descriptor.get(), kind | LOCK_NB); }) == 0) return {};
    if (errno != EWOULDBLOCK) return io_error("locking of", path, errno);
    is_read = ::flock(descriptor.get(), LOCK_SH | LOCK_NB) == 0;
    ::flock(descriptor.get(), LOCK_UN);
  }
  // A reader leaves the pid of the last writer in the file.
  return Error{ErrorCode::configuration,
               path + " is locked: " +
                   (is_read ? "a command such as `paxledger verify`"
                            : "the process " + holder_of(descriptor.get())) +
                   " uses this data directory"};
}

}  // namespace

Result<std::unique_ptr<File>> PosixDisk::open(const std::string& path, Access access) {
  const int flags = access == Access::read    ? O_RDONLY
                    : access == Access::write ? O_RDWR
                                              : O_RDWR | O_CREAT | O_EXCL;
  os::Descriptor descriptor = open_descriptor(path, flags);
  if (!descriptor.is_open()) {
    if (access == Access::read) return read_error("opening of", path, errno);
    return io_error(access == Access::create ? "creation of" : "opening of", path, errno);
  }
  return std::unique_ptr<File>(std::make_unique<PosixFile>(path, std::move(descriptor)));
}

Result<bool> PosixDisk::exists(const std::string& path) {
  struct stat status {};
  if (returned(::lstat(path.c_str(), &status)) == 0) return true;
  if (errno == ENOENT || errno == ENOTDIR) return false;
  return io_error("stat of", path, errno);
}

Result<std::vector<std::string>> PosixDisk::list(const std::string& path) {
  os::Descriptor descriptor = open_descriptor(path, O_RDONLY | O_DIRECTORY);
  DIR* directory = descriptor.is_open() ? ::fdopendir(descriptor.get()) : nullptr;
  if (directory == nullptr) return io_error("listing of", path, errno);
  descriptor.release();  // closedir() closes it
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = ::readdir(directory)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
    errno = 0;
  }
  const int reason = errno;
  ::closedir(directory);
  if (reason != 0) return io_error("listing of", path, reason);
  std::sort(names.begin(), names.end());
  return names;
}

Result<void> PosixDisk::rename(const std::string& from, const std::string& to) {
  if (returned(::rename(from.c_str(), to.c_str())) != 0) {
    return io_error("renaming to " + to + " of", from, errno);
  }
  return {};
}

Result<void> PosixDisk::remove(const std::string& path) {
  if (returned(::unlink(path.c_str())) != 0) return io_error("removal of", path, errno);
  return {};
}

Result<void> PosixDisk::make_directories(const std::string& path) {
  for (std::size_t end = path.find('/', 1);; end = path.find('/', end + 1)) {
    const std::string part = path.substr(0, end);
    if (returned(::mkdir(part.c_str(), 0700)) != 0 && errno != EEXIST) {
      return io_error("creation of directory", part, errno);
    }
    if (end == std::string::npos) break;
  }
  // It may be an archive that existed before. Some file systems of archives have no modes.
  (void)os::make_private(path);
  return {};
}

Result<void> PosixDisk::sync_directory(const std::string& path) {
  const os::Descriptor descriptor = open_descriptor(path, O_RDONLY | O_DIRECTORY);
  if (!descriptor.is_open()) return io_error("opening of directory", path, errno);
  if (returned(::fsync(descriptor.get())) != 0) return sync_error("sync of directory", path, errno);
  return {};
}

Result<std::unique_ptr<FileLock>> PosixDisk::lock(const std::string& path) {
  os::Descriptor descriptor = open_descriptor(path, O_RDWR | O_CREAT);
  if (!descriptor.is_open()) return io_error("opening of", path, errno);
  RETURN_IF_ERROR(lock_file(descriptor, path, LOCK_EX));
  // Overwrite before truncating: on a full disk the file may not get its space back. Ignore errors,
  // because the pid is only a hint.
  const std::string pid = std::to_string(::getpid()) + "\n";
  if (::pwrite(descriptor.get(), pid.data(), pid.size(), 0) < 0 ||
      ::ftruncate(descriptor.get(), static_cast<off_t>(pid.size())) != 0) {
    errno = 0;
  }
  return std::unique_ptr<FileLock>(std::make_unique<PosixLock>(std::move(descriptor)));
}

Result<std::unique_ptr<FileLock>> PosixDisk::lock_to_read(const std::string& path) {
  os::Descriptor descriptor = open_descriptor(path, O_RDONLY);
  if (!descriptor.is_open()) {
    if (errno != ENOENT) return io_error("opening of", path, errno);
    return std::make_unique<FileLock>();  // a node that runs has made the file
  }
  RETURN_IF_ERROR(lock_file(descriptor, path, LOCK_SH));
  return std::unique_ptr<FileLock>(std::make_unique<PosixLock>(std::move(descriptor)));
}

}  // namespace paxledger::storage
