#include "disk/storage/disk/archive_disk.hpp"

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>

#include "base/os/task_thread.hpp"
#include "base/try.hpp"
#include "base/watchdog/watchdog.hpp"

namespace paxledger::storage {

// Runs tasks in order. A task owns all that it uses, and is destroyed in the worker's thread.
class ArchiveDisk::Worker {
 public:
  using Task = std::function<void(Disk&)>;

  Worker(std::shared_ptr<Disk> disk, std::chrono::milliseconds timeout)
      : disk_(std::move(disk)), timeout_(timeout), timeout_max_(32 * timeout) {}
  ~Worker() {
    const std::lock_guard lock(progress_->mutex);
    if (progress_->finished < added_) thread_.stop_without_waiting();
  }
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  // Runs an operation on `path`, and waits for its result.
  template <class Operation>
  std::invoke_result_t<Operation, Disk&> call(const std::string& path, Operation operation) {
    const auto result = std::make_shared<std::optional<std::invoke_result_t<Operation, Disk&>>>();
    RETURN_IF_ERROR(run_and_wait(path, [result, operation = std::move(operation)](Disk& disk) {
      result->emplace(operation(disk));
    }));
    return std::move(**result);
  }

  // Runs a task without waiting for it.
  void post(Task task) {
    const std::lock_guard lock(progress_->mutex);
    add(std::move(task));
  }

 private:
  // Shared with the tasks, since one that hangs outlives the worker.
  struct Progress {
    std::mutex mutex;
    std::condition_variable changed;
    std::uint64_t finished = 0;  // the number of the last task that has ended
  };

  // Returns the number of the task. The caller holds the mutex.
  std::uint64_t add(Task task) {
    thread_.post([task = std::move(task), disk = disk_, progress = progress_]() mutable {
      task(*disk);
      task = nullptr;  // Destroying the task may close a file, which can hang too.
      const std::lock_guard lock(progress->mutex);
      ++progress->finished;
      progress->changed.notify_all();
    });
    return ++added_;
  }

  Result<void> run_and_wait(const std::string& path, Task task) {
    constexpr std::chrono::milliseconds kStopCheckInterval{20};
    const watchdog::Idle idle;
    std::unique_lock lock(progress_->mutex);
    if (progress_->finished < abandoned_) return no_answer();
    const std::uint64_t number = add(std::move(task));
    const auto deadline = watchdog::Clock::now() + timeout_;
    while (!progress_->changed.wait_for(lock, kStopCheckInterval,
                                        [&] { return progress_->finished >= number; })) {
      const bool stops = os::TaskThread::is_caller_abandoned();
      if (!stops && watchdog::Clock::now() < deadline) continue;
      abandoned_ = std::max(abandoned_, number);
      abandoned_path_ = path;
      if (stops) return Error{ErrorCode::shutting_down, "the node stops"};
      timeout_ = std::min(2 * timeout_, timeout_max_);
      return no_answer();
    }
    return {};
  }

  [[nodiscard]] Error no_answer() const {
    return {ErrorCode::io, "the archive does not answer for " + abandoned_path_};
  }

  const std::shared_ptr<Disk> disk_;
  const std::shared_ptr<Progress> progress_ = std::make_shared<Progress>();
  // The mutex of the progress guards the members from here to the thread.
  std::chrono::milliseconds timeout_;
  const std::chrono::milliseconds timeout_max_;
  // Tasks are numbered from 1 on.
  std::uint64_t added_ = 0;
  std::uint64_t abandoned_ = 0;
  std::string abandoned_path_;
  os::TaskThread thread_{{.name = "archive", .is_watched = true}};
};

class ArchiveDisk::ArchivedFile final : public File {
 public:
  // Only the worker's thread opens, uses and closes the file in it.
  using Handle = std::shared_ptr<std::unique_ptr<File>>;

  ArchivedFile(std::shared_ptr<Worker> worker, std::string path)
      : worker_(std::move(worker)), path_(std::move(path)) {}
  ~ArchivedFile() override {
    if (is_open_) worker_->post([file = file_](Disk& /*disk*/) { file->reset(); });
  }
  ArchivedFile(const ArchivedFile&) = delete;
  ArchivedFile& operator=(const ArchivedFile&) = delete;

  // If it is abandoned, its task has the last reference to the file, and so closes it.
  Result<void> open(Access access) {
    RETURN_IF_ERROR(
        worker_->call(path_, [file = file_, path = path_, access](Disk& disk) -> Result<void> {
          ASSIGN_OR_RETURN(opened, disk.open(path, access));
          *file = std::move(opened);
          return {};
        }));
    is_open_ = true;
    return {};
  }

  Result<void> write_at(std::uint64_t offset, std::string_view data) override {
    return call(
        [offset, copy = std::string(data)](File& file) { return file.write_at(offset, copy); });
  }
  Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    const auto buffer = std::make_shared<std::string>(into.size(), '\0');
    const auto read = [offset, buffer](File& file) { return file.read_at(offset, *buffer); };
    ASSIGN_OR_RETURN(count, call(read));
    std::copy_n(buffer->begin(), count, into.begin());
    return count;
  }
  Result<std::uint64_t> size() override {
    return call([](File& file) { return file.size(); });
  }
  Result<void> truncate(std::uint64_t bytes) override {
    return call([bytes](File& file) { return file.truncate(bytes); });
  }
  Result<void> reserve(std::uint64_t bytes) override {
    return call([bytes](File& file) { return file.reserve(bytes); });
  }
  Result<void> sync() override {
    return call([](File& file) { return file.sync(); });
  }
  void start_writeback(std::uint64_t offset, std::uint64_t bytes) override {
    worker_->post(
        [file = file_, offset, bytes](Disk& /*disk*/) { (*file)->start_writeback(offset, bytes); });
  }
  void drop_cache() override {
    worker_->post([file = file_](Disk& /*disk*/) { (*file)->drop_cache(); });
  }

 private:
  template <class Operation>
  std::invoke_result_t<Operation, File&> call(Operation operation) {
    return worker_->call(path_, [file = file_, operation = std::move(operation)](Disk& /*disk*/) {
      return operation(**file);
    });
  }

  const std::shared_ptr<Worker> worker_;
  const std::string path_;
  const Handle file_ = std::make_shared<std::unique_ptr<File>>();
  bool is_open_ = false;
};

ArchiveDisk::ArchiveDisk(std::shared_ptr<Disk> disk, std::chrono::milliseconds timeout)
    : worker_(std::make_shared<Worker>(std::move(disk), timeout)) {}

Result<std::unique_ptr<File>> ArchiveDisk::open(const std::string& path, Access access) {
  auto file = std::make_unique<ArchivedFile>(worker_, path);
  RETURN_IF_ERROR(file->open(access));
  return std::unique_ptr<File>(std::move(file));
}

Result<bool> ArchiveDisk::exists(const std::string& path) {
  return worker_->call(path, [path](Disk& disk) { return disk.exists(path); });
}

Result<std::vector<std::string>> ArchiveDisk::list(const std::string& path) {
  return worker_->call(path, [path](Disk& disk) { return disk.list(path); });
}

Result<void> ArchiveDisk::rename(const std::string& from, const std::string& to) {
  return worker_->call(to, [from, to](Disk& disk) { return disk.rename(from, to); });
}

Result<void> ArchiveDisk::remove(const std::string& path) {
  return worker_->call(path, [path](Disk& disk) { return disk.remove(path); });
}

Result<void> ArchiveDisk::make_directories(const std::string& path) {
  return worker_->call(path, [path](Disk& disk) { return disk.make_directories(path); });
}

Result<void> ArchiveDisk::sync_directory(const std::string& path) {
  return worker_->call(path, [path](Disk& disk) { return disk.sync_directory(path); });
}

Result<std::unique_ptr<FileLock>> ArchiveDisk::lock(const std::string& path) {
  return Error{ErrorCode::io, "cannot lock " + path + ": it is in the archive"};
}

}  // namespace paxledger::storage
