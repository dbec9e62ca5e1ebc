#include "operations/backup/restore/folder_change.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <system_error>

#include "base/os/input_file.hpp"
#include "base/os/replace_file.hpp"
#include "base/try.hpp"
#include "client/transport/files.hpp"
#include "disk/storage/disk/posix_disk.hpp"

namespace paxledger::backup {
namespace {

// A dangling symbolic link counts too.
bool entry_exists(const std::filesystem::path& name) {
  std::error_code ignored;
  return std::filesystem::symlink_status(name, ignored).type() !=
         std::filesystem::file_type::not_found;
}

// Returns `root` and everything below it that can be listed.
std::set<std::filesystem::path> paths_at(const std::filesystem::path& root) {
  if (!entry_exists(root)) return {};
  std::set<std::filesystem::path> found = {root};
  std::error_code error;
  std::filesystem::recursive_directory_iterator each(
      root, std::filesystem::directory_options::skip_permission_denied, error);
  for (; !error && each != end(each); each.increment(error)) found.insert(each->path());
  return found;
}

Result<void> sync_both_folders(const std::filesystem::path& from, const std::filesystem::path& to) {
  storage::PosixDisk disk;
  RETURN_IF_ERROR(disk.sync_directory(to.parent_path()));
  return disk.sync_directory(from.parent_path());
}

}  // namespace

// Tells whether `name` was moved, is below something that was, or is a folder above it.
bool FolderChange::touches_moved(const std::filesystem::path& name) const {
  return std::ranges::any_of(moved_, [&name](const std::filesystem::path& moved) {
    const auto ends = std::mismatch(name.begin(), name.end(), moved.begin(), moved.end());
    return ends.first == name.end() || ends.second == moved.end();
  });
}

Result<void> FolderChange::remove_entry(const std::filesystem::path& name) const {
  invariant(!touches_moved(name), "old data is never removed");
  std::error_code error;
  if (entry_exists(name)) std::filesystem::remove(name, error);
  if (!error) return {};
  return Error{ErrorCode::io, "cannot remove " + name.string() + ": " + error.message()};
}

Result<void> FolderChange::make_folder(const std::filesystem::path& folder) {
  if (entry_exists(folder)) return {};
  RETURN_IF_ERROR(make_folder(folder.parent_path()));
  undo_.emplace_back([this, folder] { return remove_entry(folder); });
  storage::PosixDisk disk;
  RETURN_IF_ERROR(disk.make_directories(folder));
  return disk.sync_directory(folder.parent_path());
}

Result<void> FolderChange::write(const std::filesystem::path& file, std::string_view text) {
  invariant(!touches_moved(file), "old data is never overwritten");
  if (!entry_exists(file)) {
    undo_.emplace_back([this, file] { return remove_entry(file); });
    return os::replace_file(file, text);
  }
  ASSIGN_OR_RETURN(before, os::read_whole_file(file));
  undo_.emplace_back([file, before]() -> Result<void> {
    const auto now = os::read_whole_file(file);
    if (now && *now == before) return {};
    return os::replace_file(file, before);
  });
  return os::replace_file(file, text);
}

Result<void> FolderChange::copy(const std::filesystem::path& from,
                                const std::filesystem::path& to) {
  if (!entry_exists(from)) return {};
  ASSIGN_OR_RETURN(text, os::read_whole_file(from));
  return write(to, text);
}

Result<void> FolderChange::move(const std::filesystem::path& from,
                                const std::filesystem::path& to) {
  if (!entry_exists(from)) return {};
  invariant(!touches_moved(from) && !touches_moved(to), "old data is moved once, to a new place");
  RETURN_IF_ERROR(storage::PosixDisk().rename(from, to));
  moved_.insert(to);
  undo_.emplace_back([this, from, to]() -> Result<void> {
    invariant(!touches_moved(from), "old data moves back to a place that has no other");
    RETURN_IF_ERROR(storage::PosixDisk().rename(to, from));
    moved_.erase(to);
    return sync_both_folders(to, from);
  });
  return sync_both_folders(from, to);
}

void FolderChange::watch(const std::filesystem::path& root) {
  undo_.emplace_back([this, root, before = paths_at(root)]() -> Result<void> {
    const auto now = paths_at(root);
    for (auto each = now.rbegin(); each != now.rend(); ++each) {
      if (before.contains(*each)) continue;
      RETURN_IF_ERROR(remove_entry(*each));
    }
    return {};
  });
}

Result<void> FolderChange::undo() {
  for (; !undo_.empty(); undo_.pop_back()) {
    RETURN_IF_ERROR(undo_.back()());
  }
  return {};
}

}  // namespace paxledger::backup
