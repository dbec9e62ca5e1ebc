#include "servers/zeromq/journal/folder.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <system_error>

#include "base/os/input_file.hpp"
#include "base/os/replace_file.hpp"
#include "base/try.hpp"

namespace paxledger::zeromq {
namespace {

namespace fs = std::filesystem;

// Returns 0 unless the name is a number.
std::uint64_t number_of(const fs::path& folder) {
  const std::string name = folder.filename();
  std::uint64_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return name == std::to_string(number) ? number : 0;
}

// The result is not open after a failure, and errno says why. A folder that was removed before the
// lock was taken counts as missing.
os::Descriptor lock_folder(const fs::path& folder) {
  os::Descriptor lock(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock.is_open() || ::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) return {};
  struct stat locked {};
  struct stat named {};
  if (::fstat(lock.get(), &locked) != 0 || ::stat(folder.c_str(), &named) != 0) return {};
  errno = ENOENT;
  return locked.st_ino == named.st_ino ? std::move(lock) : os::Descriptor();
}

Result<std::deque<JournalSegment>> list_segments(const fs::path& folder) {
  std::deque<JournalSegment> segments;
  std::error_code error;
  for (fs::directory_iterator each(folder, error), end; !error && each != end;
       each.increment(error)) {
    const auto first = parse_segment_name(each->path().filename().native());
    if (first) segments.push_back({*first, each->file_size(error)});
    if (error) break;
  }
  if (error) return Error{ErrorCode::io, "cannot list " + folder.string() + ": " + error.message()};
  std::ranges::sort(segments, {}, &JournalSegment::first);
  return segments;
}

// Precondition: there is a segment.
Result<void> find_end(JournalRemains& remains) {
  JournalSegment& segment = remains.segments.back();
  const fs::path file = remains.folder.file_of(segment);
  ASSIGN_OR_RETURN(bytes, os::read_whole_file(file));
  const SegmentEnd end = find_segment_end(bytes, remains.entry.id);
  if (end.size < bytes.size() && ::truncate(file.c_str(), static_cast<off_t>(end.size)) != 0)
    return journal_error("cut off the torn end of", file);
  segment.size = end.size;
  // Nothing tells how many messages a damaged tail had, so it counts as one.
  remains.end = std::max(segment.first, end.last ? end.last->end() : 0);
  remains.end += end.has_damaged_tail ? 1 : 0;
  // A segment is deleted only when its messages are confirmed.
  remains.confirmed = std::max(remains.segments.front().first, end.last ? end.last->confirmed : 0);
  return {};
}

std::optional<Timestamp> time_of_first_record(const JournalRemains& remains) {
  auto file = os::InputFile::open(remains.folder.file_of(remains.segments.front()));
  const Result<std::string> start = file ? file->read(RecordHead::kBytes) : file.error();
  const auto head = start ? RecordHead::parse(*start, remains.entry.id) : std::nullopt;
  return head ? std::optional(head->time) : std::nullopt;
}

}  // namespace

Error journal_error(std::string_view action, const fs::path& path) {
  const std::string reason = std::generic_category().message(errno);
  return {ErrorCode::io, "cannot " + std::string(action) + " " + path.string() + ": " + reason};
}

std::vector<fs::path> JournalFolder::list(const fs::path& root) {
  std::vector<fs::path> folders;
  std::error_code error;
  for (fs::directory_iterator each(root, error), end; !error && each != end;
       each.increment(error)) {
    if (number_of(each->path()) != 0) folders.push_back(each->path());
  }
  std::ranges::sort(folders, {}, number_of);
  return folders;
}

Result<JournalFolder> JournalFolder::create(const fs::path& root, const JournalEntry& entry) {
  if (::mkdir(root.c_str(), 0700) != 0 && errno != EEXIST) return journal_error("create", root);
  const std::vector<fs::path> others = list(root);
  JournalFolder folder;
  // Another front may make a folder at the same time, or remove the new one while it is empty.
  for (std::uint64_t number = others.empty() ? 1 : number_of(others.back()) + 1;
       !folder.lock.is_open(); ++number) {
    folder.path = root / std::to_string(number);
    if (::mkdir(folder.path.c_str(), 0700) != 0) {
      if (errno == EEXIST) continue;
      return journal_error("create", folder.path);
    }
    folder.lock = lock_folder(folder.path);
    if (!folder.lock.is_open() && errno != EWOULDBLOCK && errno != ENOENT)
      return journal_error("lock", folder.path);
  }
  const Result<void> written = os::replace_file(folder.path / kJournalEntryFile, entry.encode(),
                                                {.sync = os::Sync::nothing, .is_private = true});
  if (written) return folder;
  ::rmdir(folder.path.c_str());
  return written.error();
}

Result<std::optional<JournalRemains>> JournalRemains::take(const fs::path& path) {
  JournalRemains remains{.folder = {path, lock_folder(path)}};
  if (!remains.folder.lock.is_open()) {
    if (errno == EWOULDBLOCK || errno == ENOENT) return std::optional<JournalRemains>();
    return journal_error("lock", path);
  }
  ASSIGN_OR_RETURN(segments, list_segments(path));
  remains.segments = std::move(segments);

  const fs::path file = path / kJournalEntryFile;
  const Result<std::string> bytes = os::read_whole_file(file);
  const Result<JournalEntry> entry = bytes ? JournalEntry::parse(*bytes) : bytes.error();
  std::error_code error;
  // A front has ended while it made the folder, or a power loss has come before the first sync.
  if (remains.segments.empty() && (bytes ? bytes->empty() : !fs::exists(file, error) && !error)) {
    fs::remove_all(path, error);
    return std::optional<JournalRemains>();
  }
  if (!bytes) return bytes.error();
  if (!entry)
    return Error{ErrorCode::io, "cannot use " + file.string() + ": " + entry.error().message};
  remains.entry = *entry;
  if (remains.segments.empty()) return std::optional(std::move(remains));
  RETURN_IF_ERROR(find_end(remains));
  remains.since = time_of_first_record(remains);
  return std::optional(std::move(remains));
}

}  // namespace paxledger::zeromq
