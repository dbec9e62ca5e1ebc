#include "servers/zeromq/journal/root.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "base/os/sync.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::uint64_t kJournalBytesDefault = std::uint64_t{4} << 30;
constexpr std::uint64_t kSegmentBytesMax = std::uint64_t{4} << 20;
constexpr std::uint64_t kSegmentBytesMin = std::uint64_t{64} << 10;
constexpr std::string_view kDamagedSuffix = ".damaged";

}  // namespace

void JournalRoot::finish() {
  thread_.stop();
  ::rmdir(options_.dir.c_str());
}

// A front on a full disk must start, because its readers make room.
Result<void> JournalRoot::open() {
  const std::filesystem::path& dir = options_.dir;
  const Result<void> made = os::make_folder_durably(dir);
  std::error_code error;
  if (!made && std::filesystem::space(dir.parent_path(), error).available == 0) return {};
  if (made && ::access(dir.c_str(), R_OK | W_OK | X_OK) == 0) return {};
  const Error cause = made ? journal_error("write to", dir) : made.error();
  return Error{ErrorCode::io,
               "the front needs a folder for its journal: " + cause.message +
                   ". Name another one with --journal, or with `dir` in `zeromq_journal`"};
}

std::vector<JournalRemains> JournalRoot::take_remains() {
  std::vector<JournalRemains> all;
  problem_ = damage_problem();
  for (const std::filesystem::path& folder : JournalFolder::list(options_.dir)) {
    auto remains = JournalRemains::take(folder);
    if (!remains) {
      problem_ = "the messages of a journal are not stored: " + remains.error().message +
                 ". To give them up, move " + folder.string() + " away";
    } else if (*remains) {
      all.push_back(std::move(**remains));
    }
  }
  return all;
}

std::string JournalRoot::damage_problem() const {
  std::error_code error;
  for (std::filesystem::directory_iterator each(options_.dir, error), end; !error && each != end;
       each.increment(error)) {
    if (!each->path().native().ends_with(kDamagedSuffix)) continue;
    return "a file of the journal was damaged or missing, and the messages in that part are lost. "
           "The others are stored. Check the disk, and then delete " +
           each->path().string();
  }
  return {};
}

std::string JournalRoot::problem() const {
  const std::scoped_lock lock(mutex_);
  return problem_.empty() ? sync_problem_ : problem_;
}

// --- room ---------------------------------------------------------------------------------------

std::uint64_t JournalRoot::measure_room(std::uint64_t used_bytes) {
  std::error_code error;
  std::filesystem::space_info disk = std::filesystem::space(options_.dir, error);
  // Another front removes the folder when it stops, if that is empty.
  if (error) disk = std::filesystem::space(options_.dir.parent_path(), error);
  if (error) return 0;
  bytes_max_ = options_.bytes_max != 0 ? options_.bytes_max
                                       : std::min(kJournalBytesDefault, disk.capacity / 10);
  const std::uint64_t usable = used_bytes + disk.available;
  const std::uint64_t reserve = options_.reserve.on_disk_of(disk.capacity);
  return std::min(bytes_max_, usable - std::min(usable, reserve));
}

// A segment stays until all its messages are confirmed, so it must be a small part of the bound.
std::uint64_t JournalRoot::segment_bytes() const {
  return std::clamp(bytes_max_ / 16, kSegmentBytesMin, kSegmentBytesMax);
}

// --- files --------------------------------------------------------------------------------------

Result<JournalFolder> JournalRoot::create_folder(const JournalEntry& entry) {
  Result<JournalFolder> folder = JournalFolder::create(options_.dir, entry);
  if (folder) {
    sync(entry.id,
         {folder->path / kJournalEntryFile, folder->path, options_.dir, options_.dir / ".."});
  }
  return folder;
}

void JournalRoot::sync(std::uint64_t id, std::vector<std::filesystem::path> paths) {
  const std::scoped_lock lock(mutex_);
  syncing_.insert(id);
  thread_.post([this, id, paths = std::move(paths)] {
    std::string problem;
    for (const std::filesystem::path& path : paths) {
      if (const Result<void> synced = os::sync_path(path); !synced)
        problem = "a power loss may take messages of the journal: " + synced.error().message;
    }
    const std::scoped_lock task_lock(mutex_);
    syncing_.erase(syncing_.find(id));
    sync_problem_ = std::move(problem);
  });
}

bool JournalRoot::is_syncing(std::uint64_t id) const {
  const std::scoped_lock lock(mutex_);
  return syncing_.contains(id);
}

// A file that stays has only confirmed messages, and goes with its folder.
void JournalRoot::remove_file(std::filesystem::path file) {
  thread_.post([file = std::move(file)] { ::unlink(file.c_str()); });
}

void JournalRoot::keep_damaged(const std::filesystem::path& segment, std::uint64_t id) {
  const std::string name = std::to_string(id) + "-" + segment.stem().string();
  const std::filesystem::path kept = options_.dir / (name + std::string(kDamagedSuffix));
  if (::link(segment.c_str(), kept.c_str()) == 0 || errno == EEXIST) return;
  ::mkdir(options_.dir.c_str(), 0700);
  const os::Descriptor mark(::open(kept.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
}

void JournalRoot::release_folder(JournalFolder folder) {
  ++closing_;
  thread_.post([this, held = std::make_shared<JournalFolder>(std::move(folder))] {
    held->lock.reset();
    --closing_;
  });
}

// The segments go first, because they are unreadable without the file that names their topic.
void JournalRoot::remove_folder(JournalFolder folder, std::function<void()> removed) {
  ++closing_;
  thread_.post([this, held = std::make_shared<JournalFolder>(std::move(folder)),
                removed = std::move(removed)] {
    std::error_code error;
    for (std::filesystem::directory_iterator each(held->path, error), end; !error && each != end;
         each.increment(error)) {
      if (each->path().filename() != kJournalEntryFile) ::unlink(each->path().c_str());
    }
    std::filesystem::remove_all(held->path, error);
    if (!error && os::sync_path(options_.dir)) removed();
    --closing_;
  });
}

}  // namespace paxledger::zeromq
