#include "cli/recovery/folder_change.hpp"

#include <set>
#include <string>
#include <system_error>

#include "client/transport/files.hpp"
#include "config/replace_file.hpp"
#include "storage/disk/posix_disk.hpp"

namespace paxledger::cli {
namespace {

using std::filesystem::path;

// Also a link to nowhere.
bool is_there(const path& name) {
  std::error_code ignored;
  return std::filesystem::symlink_status(name, ignored).type() !=
         std::filesystem::file_type::not_found;
}

// `root` and everything below it that can be listed.
std::set<path> paths_at(const path& root) {
  if (!is_there(root)) return {};
  std::set<path> found = {root};
  std::error_code error;
  std::filesystem::recursive_directory_iterator each(
      root, std::filesystem::directory_options::skip_permission_denied, error);
  for (; !error && each != end(each); each.increment(error)) found.insert(each->path());
  return found;
}

Result<void> remove_entry(const path& name) {
  std::error_code error;
  if (is_there(name)) std::filesystem::remove(name, error);
  if (!error) return {};
  return Error{ErrorCode::io, "cannot remove " + name.string() + ": " + error.message()};
}

Result<void> sync_both_folders(const path& from, const path& to) {
  storage::PosixDisk disk;
  const auto synced = disk.sync_directory(to.parent_path());
  return synced ? disk.sync_directory(from.parent_path()) : synced;
}

}  // namespace

Result<void> FolderChange::make_folder(const path& folder) {
  if (is_there(folder)) return {};
  if (auto made = make_folder(folder.parent_path()); !made) return made;
  undo_.emplace_back([folder] { return remove_entry(folder); });
  storage::PosixDisk disk;
  const auto made = disk.make_directories(folder);
  return made ? disk.sync_directory(folder.parent_path()) : made;
}

Result<void> FolderChange::write(const path& file, std::string_view text) {
  if (!is_there(file)) {
    undo_.emplace_back([file] { return remove_entry(file); });
    return config::replace_file_durably(file, text);
  }
  const auto before = net::read_whole_file(file);
  if (!before) return before.error();
  undo_.emplace_back([file, before = *before] {
    const auto now = net::read_whole_file(file);
    return now && *now == before ? Result<void>() : config::replace_file_durably(file, before);
  });
  return config::replace_file_durably(file, text);
}

Result<void> FolderChange::copy(const path& from, const path& to) {
  if (!is_there(from)) return {};
  const auto text = net::read_whole_file(from);
  return text ? write(to, *text) : text.error();
}

Result<void> FolderChange::move(const path& from, const path& to) {
  if (!is_there(from)) return {};
  if (auto moved = storage::PosixDisk().rename(from, to); !moved) return moved;
  undo_.emplace_back([from, to] {
    const auto moved = storage::PosixDisk().rename(to, from);
    return moved ? sync_both_folders(to, from) : moved;
  });
  return sync_both_folders(from, to);
}

void FolderChange::watch(const path& root) {
  undo_.emplace_back([root, before = paths_at(root)]() -> Result<void> {
    const auto now = paths_at(root);
    for (auto each = now.rbegin(); each != now.rend(); ++each) {
      if (before.contains(*each)) continue;
      if (auto removed = remove_entry(*each); !removed) return removed;
    }
    return {};
  });
}

Result<void> FolderChange::undo() {
  for (; !undo_.empty(); undo_.pop_back()) {
    if (auto undone = undo_.back()(); !undone) return undone;
  }
  return {};
}

}  // namespace paxledger::cli
