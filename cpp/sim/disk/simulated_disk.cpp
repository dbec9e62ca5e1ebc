#include "sim/disk/simulated_disk.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::sim {

namespace {

Error refused(const std::string& what, const std::string& path, const std::string& why) {
  return {ErrorCode::io, what + " " + path + ": " + why};
}

std::string_view directory_of(std::string_view path) {
  const std::size_t slash = path.find_last_of('/');
  return slash == std::string::npos ? "." : path.substr(0, slash);
}

}  // namespace

class SimulatedFile final : public storage::File {
 public:
  SimulatedFile(SimulatedDisk& disk, std::shared_ptr<SimulatedDisk::Inode> inode, std::string path,
                bool writable)
      : disk_(disk),
        inode_(std::move(inode)),
        path_(std::move(path)),
        writable_(writable),
        start_id_(disk.start_id_) {}

  Result<void> write_at(std::uint64_t offset, std::string_view bytes) override {
    const std::lock_guard lock(disk_.mutex_);
    return put(offset, bytes);
  }

  Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    const std::lock_guard lock(disk_.mutex_);
    if (start_id_ != disk_.start_id_) return refused("read of", path_, "stale handle");
    if (offset >= inode_->seen.size()) return std::size_t{0};
    const std::size_t count = std::min<std::uint64_t>(into.size(), inode_->seen.size() - offset);
    if (disk_.fail_reads_of_ && path_.find(*disk_.fail_reads_of_) != std::string::npos &&
        offset + count > disk_.fail_reads_from_) {
      return refused("read of", path_, "Input/output error");
    }
    if (inode_->unreadable.lower_bound(offset) != inode_->unreadable.lower_bound(offset + count)) {
      return Error{ErrorCode::io, refused("read of", path_, "Input/output error").message,
                   Reason::bad_sector};
    }
    std::copy_n(inode_->seen.data() + offset, count, into.data());
    return count;
  }

  Result<std::uint64_t> size() override {
    const std::lock_guard lock(disk_.mutex_);
    return std::uint64_t{inode_->seen.size()};
  }

  Result<void> truncate(std::uint64_t bytes) override {
    const std::lock_guard lock(disk_.mutex_);
    if (start_id_ != disk_.start_id_) return refused("truncation of", path_, "stale handle");
    auto stepped = disk_.step("truncation of", path_);
    if (!disk_.applies_) return stepped;
    inode_->forget_flips(bytes, UINT64_MAX);
    inode_->seen.resize(bytes);
    inode_->resized = true;
    return stepped;
  }

  Result<void> reserve(std::uint64_t /*bytes*/) override { return {}; }
  // Unsynced data may reach the disk with or without this hint.
  void start_writeback(std::uint64_t offset, std::uint64_t bytes) override {
    const std::lock_guard lock(disk_.mutex_);
    inode_->hinted_through = std::max(inode_->hinted_through, offset + bytes);
  }

  Result<void> sync() override {
    const std::lock_guard lock(disk_.mutex_);
    if (start_id_ != disk_.start_id_) return refused("sync of", path_, "stale handle");
    auto stepped = disk_.step("sync of", path_);
    if (!stepped) return stepped;
    if (disk_.fails_now(disk_.fail_sync_of_, path_)) {
      inode_->dirty.clear();
      return refused("sync of", path_, "Input/output error");
    }
    inode_->sync();
    return {};
  }

 private:
  Result<void> put(std::uint64_t offset, std::string_view bytes) {
    if (start_id_ != disk_.start_id_) return refused("write to", path_, "stale handle");
    if (!writable_) return refused("write to", path_, "opened for reading");
    auto stepped = disk_.step("write to", path_);
    if (!disk_.applies_) return stepped;
    const std::uint64_t end = offset + bytes.size();
    const bool limited = disk_.bytes_max_ != UINT64_MAX && end > inode_->seen.size();
    if (limited && disk_.sum_of_sizes() + end - inode_->seen.size() > disk_.bytes_max_) {
      disk_.was_full_ = true;
      return Error{ErrorCode::disk_full,
                   refused("write to", path_, "No space left on device").message};
    }
    if (disk_.fails_now(disk_.fail_write_of_, path_)) {
      inode_->write(offset, bytes.substr(0, bytes.size() / 2));
      return refused("write to", path_, "Input/output error");
    }
    inode_->write(offset, bytes);
    return stepped;
  }

  SimulatedDisk& disk_;
  std::shared_ptr<SimulatedDisk::Inode> inode_;
  std::string path_;
  bool writable_;
  std::uint64_t start_id_;
};

class SimulatedLock final : public storage::FileLock {
 public:
  SimulatedLock(SimulatedDisk& disk, std::string path)
      : disk_(disk), path_(std::move(path)), start_id_(disk.start_id_) {}
  ~SimulatedLock() override {
    const std::lock_guard lock(disk_.mutex_);
    if (start_id_ == disk_.start_id_) disk_.locked_.erase(path_);
  }

 private:
  SimulatedDisk& disk_;
  std::string path_;
  std::uint64_t start_id_;
};

Result<void> SimulatedDisk::step(const std::string& what, const std::string& path) {
  const std::uint64_t number = operations_++;
  applies_ = number <= crash_at_;
  if (number >= crash_at_) return refused(what, path, "the machine crashed");
  return {};
}

// Whether the operation on `path` fails. Each fault happens once.
bool SimulatedDisk::fails_now(std::optional<std::string>& part, const std::string& path) {
  if (!part || path.find(*part) == std::string::npos) return false;
  part.reset();
  return true;
}

std::uint64_t SimulatedDisk::bytes_used() const {
  const std::lock_guard lock(mutex_);
  return sum_of_sizes();
}

std::uint64_t SimulatedDisk::bytes_free() const {
  const std::lock_guard lock(mutex_);
  if (bytes_max_ == UINT64_MAX) return bytes_max_;
  return bytes_max_ - std::min(bytes_max_, sum_of_sizes());
}

std::uint64_t SimulatedDisk::sum_of_sizes() const {
  std::uint64_t bytes = 0;
  for (const auto& [path, inode] : seen_) bytes += inode->seen.size();
  return bytes;
}

void SimulatedDisk::apply(Entries& entries, const Change& change) {
  if (!change.removed.empty()) entries.erase(change.removed);
  if (!change.added.empty()) entries[change.added] = change.inode;
}

void SimulatedDisk::record(Change change) {
  apply(seen_, change);
  pending_.push_back(std::move(change));
}

Result<std::unique_ptr<storage::File>> SimulatedDisk::open(const std::string& path, Access access) {
  const std::lock_guard lock(mutex_);
  const auto found = seen_.find(path);
  if (access == Access::create) {
    if (found != seen_.end()) return refused("creation of", path, "File exists");
    if (!directories_.contains(std::string(directory_of(path)))) {
      return refused("creation of", path, "No such file or directory");
    }
    auto stepped = step("creation of", path);
    if (!applies_) return stepped.error();
    record({"", path, std::make_shared<Inode>()});
    if (!stepped) return stepped.error();
  } else if (found == seen_.end()) {
    return refused("opening of", path, "No such file or directory");
  }
  return std::unique_ptr<storage::File>(
      std::make_unique<SimulatedFile>(*this, seen_.at(path), path, access != Access::read));
}

Result<bool> SimulatedDisk::exists(const std::string& path) {
  const std::lock_guard lock(mutex_);
  return seen_.contains(path) || directories_.contains(path);
}

Result<std::vector<std::string>> SimulatedDisk::list(const std::string& path) {
  const std::lock_guard lock(mutex_);
  if (!directories_.contains(path)) return refused("listing of", path, "No such directory");
  std::vector<std::string> names;
  for (auto entry = seen_.lower_bound(path); entry != seen_.end(); ++entry) {
    const std::string& file = entry->first;
    if (!file.starts_with(path)) break;
    if (directory_of(file) == path) names.push_back(file.substr(path.size() + 1));
  }
  for (const std::string& directory : directories_) {
    if (directory != path && directory_of(directory) == path) {
      names.push_back(directory.substr(path.size() + 1));
    }
  }
  std::sort(names.begin(), names.end());
  return names;
}

Result<void> SimulatedDisk::rename(const std::string& from, const std::string& to) {
  const std::lock_guard lock(mutex_);
  const auto found = seen_.find(from);
  if (found == seen_.end()) return refused("renaming of", from, "No such file or directory");
  auto stepped = step("renaming of", from);
  if (!applies_) return stepped;
  record({from, to, found->second});
  return stepped;
}

Result<void> SimulatedDisk::remove(const std::string& path) {
  const std::lock_guard lock(mutex_);
  if (!seen_.contains(path)) return refused("removal of", path, "No such file or directory");
  auto stepped = step("removal of", path);
  if (!applies_) return stepped;
  record({path, "", nullptr});
  return stepped;
}

Result<void> SimulatedDisk::make_directories(const std::string& path) {
  const std::lock_guard lock(mutex_);
  if (directories_.contains(path)) return {};
  auto stepped = step("creation of directory", path);
  if (!applies_) return stepped;
  for (std::size_t end = path.find('/', 1);; end = path.find('/', end + 1)) {
    directories_.insert(path.substr(0, end));
    if (end == std::string::npos) return stepped;
  }
}

Result<void> SimulatedDisk::sync_directory(const std::string& path) {
  const std::lock_guard lock(mutex_);
  auto stepped = step("sync of directory", path);
  if (!stepped) return stepped;
  if (fails_now(fail_sync_of_, path + "/")) {
    return refused("sync of directory", path, "Input/output error");
  }
  // The directory's current entries become durable. A file that was moved here also stays in its
  // old directory until that one is synced.
  const auto node_summaries_here = [&path](const std::string& file) {
    return !file.empty() && directory_of(file) == path;
  };
  const std::string prefix = path + "/";
  std::erase_if(durable_, [&](const auto& entry) { return node_summaries_here(entry.first); });
  for (auto entry = seen_.lower_bound(prefix);
       entry != seen_.end() && entry->first.starts_with(prefix); ++entry) {
    if (node_summaries_here(entry->first)) durable_.insert(*entry);
  }
  for (Change& change : pending_) {
    if (node_summaries_here(change.removed)) change.removed.clear();
    if (node_summaries_here(change.added)) change.added.clear();
  }
  std::erase_if(pending_, [](const Change& change) {
    return change.removed.empty() && change.added.empty();
  });
  return {};
}

Result<std::unique_ptr<storage::FileLock>> SimulatedDisk::lock(const std::string& path) {
  const std::lock_guard lock(mutex_);
  if (!locked_.insert(path).second) {
    return Error{ErrorCode::configuration,
                 path + " is locked: the process 4711 uses this data directory"};
  }
  if (!seen_.contains(path)) record({"", path, std::make_shared<Inode>()});
  return std::unique_ptr<storage::FileLock>(std::make_unique<SimulatedLock>(*this, path));
}

std::string SimulatedDisk::content(const std::string& path) const {
  const std::lock_guard lock(mutex_);
  const auto found = seen_.find(path);
  invariant(found != seen_.end(), "the file is there: " + path);
  return found->second->seen;
}

std::uint64_t SimulatedDisk::hinted_through(const std::string& path) const {
  const std::lock_guard lock(mutex_);
  const auto found = seen_.find(path);
  invariant(found != seen_.end(), "the file is there: " + path);
  return found->second->hinted_through;
}

void SimulatedDisk::overwrite(const std::string& path, std::string bytes) {
  const std::lock_guard lock(mutex_);
  auto& inode = seen_[path];
  if (inode == nullptr) inode = std::make_shared<Inode>();
  durable_[path] = inode;
  inode->seen = bytes;
  inode->durable = std::move(bytes);
  inode->dirty.clear();
  inode->flips.clear();
}

std::vector<std::string> SimulatedDisk::paths() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> paths;
  for (const auto& [path, inode] : seen_) paths.push_back(path);
  return paths;
}

std::unique_ptr<SimulatedDisk> SimulatedDisk::copy() const {
  const std::lock_guard lock(mutex_);
  auto disk = std::make_unique<SimulatedDisk>();
  std::map<Inode*, std::shared_ptr<Inode>> copies;
  const auto copied = [&copies](const std::shared_ptr<Inode>& inode) {
    auto& to = copies[inode.get()];
    if (to == nullptr && inode != nullptr) to = std::make_shared<Inode>(*inode);
    return to;
  };
  for (const auto& [path, inode] : seen_) disk->seen_[path] = copied(inode);
  for (const auto& [path, inode] : durable_) disk->durable_[path] = copied(inode);
  for (const Change& change : pending_) {
    disk->pending_.push_back({change.removed, change.added, copied(change.inode)});
  }
  disk->directories_ = directories_;
  return disk;
}

}  // namespace paxledger::sim
