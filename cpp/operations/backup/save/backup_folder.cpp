#include "operations/backup/save/backup_folder.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <charconv>
#include <ctime>
#include <iomanip>
#include <locale>
#include <ranges>
#include <set>
#include <sstream>
#include <utility>

#include "base/os/input_file.hpp"
#include "base/os/replace_file.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/transport/files.hpp"
#include "cmdline/terminal/streams.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/save/same_ledger.hpp"

namespace paxledger::backup {
namespace {

std::time_t seconds_since_1970() {
  return std::chrono::system_clock::to_time_t(os::to_time_point(os::wall_now()));
}

constexpr const char* kNameTimeFormat = "%Y%m%dT%H%M%SZ";
constexpr const char* kCompleteSuffix = ".backup";
constexpr const char* kIncompleteSuffix = ".incomplete.backup";
constexpr const char* kDamagedSuffix = ".damaged";

struct RotatedFile {
  std::string name;
  std::uint32_t number = 0;
  std::time_t began = 0;
  std::string suffix;
};

class BackupFolder {
 public:
  BackupFolder(BackupSource& source, std::filesystem::path folder, const Rotation& rotation)
      : source_(source), folder_(std::move(folder)), rotation_(rotation) {}

  Result<ContinuedBackup> run() {
    RETURN_IF_ERROR(find_files());
    // A file is continued once more before the next begins, so that no moment is between them.
    ASSIGN_OR_RETURN(saved, continue_newest());
    if (!saved || is_new_file_due()) {
      ASSIGN_OR_RETURN(begun, begin_file());
      saved = std::move(begun);
    } else if (files_.back().suffix == kIncompleteSuffix) {
      RETURN_IF_ERROR(try_complete_file(*saved));
    }
    if (saved->lacks.empty() && lacks_.empty() && source_.is_current()) {
      RETURN_IF_ERROR(remove_old_files(*saved));
    }
    saved->lacks.insert(saved->lacks.end(), lacks_.begin(), lacks_.end());
    return std::move(*saved);
  }

 private:
  [[nodiscard]] std::string stem(std::uint32_t number, std::time_t began) const {
    std::tm time{};
    ::gmtime_r(&began, &time);
    std::ostringstream name;
    name.imbue(std::locale::classic());
    name << std::setfill('0');
    name << std::hex << std::setw(16) << source_.cluster().value() << '-';
    name << std::dec << std::setw(8) << number << '-';
    name << std::put_time(&time, kNameTimeFormat);
    return name.str();
  }

  [[nodiscard]] std::optional<RotatedFile> parse_name(const std::string& name) const {
    constexpr std::size_t kNumberAt = 17;
    constexpr std::size_t kTimeAt = 26;
    if (name.size() < kTimeAt) return std::nullopt;
    RotatedFile file{name};
    std::from_chars(name.data() + kNumberAt, name.data() + kTimeAt, file.number);
    std::tm time{};
    const char* const suffix = ::strptime(name.c_str() + kTimeAt, kNameTimeFormat, &time);
    if (suffix == nullptr) return std::nullopt;
    file.began = ::timegm(&time);
    file.suffix = suffix;
    if (name != stem(file.number, file.began) + file.suffix) return std::nullopt;
    return file;
  }

  // Lists the files of this cluster, and removes what interrupted runs have left.
  Result<void> find_files() {
    ASSIGN_OR_RETURN(names, disk_.list(folder_));
    std::ranges::sort(names);
    for (const std::string& name : names) {
      auto file = parse_name(name);
      if (!file) continue;
      last_number_ = file->number;
      if (file->suffix == kCompleteSuffix || file->suffix == kIncompleteSuffix) {
        files_.push_back(std::move(*file));
        damaged_newest_.clear();
      } else if (file->suffix.ends_with(concat(kCompleteSuffix, kDamagedSuffix))) {
        damaged_newest_ = name;
      } else if (file->suffix.starts_with(
                     std::string(kIncompleteSuffix).append(os::kPartialInfix))) {
        invariant(files_.empty() || files_.back().name != name, "a partial file is no backup");
        RETURN_IF_ERROR(disk_.remove(folder_ / name));
      }
    }
    return {};
  }

  // The result is empty if a new file must follow.
  Result<std::optional<ContinuedBackup>> continue_newest() {
    if (!damaged_newest_.empty()) {
      RETURN_IF_ERROR(check_same_ledger());
      lacks_.push_back(concat("the file before it is now ", damaged_newest_,
                              "; `paxledger verify` names its last good moment"));
      return std::optional<ContinuedBackup>();
    }
    if (files_.empty()) return std::optional<ContinuedBackup>();
    const std::string name = files_.back().name;
    auto saved = continue_backup(source_, folder_ / name, FileKind::history_backup);
    if (saved) return std::optional(std::move(*saved));
    const Error& error = saved.error();
    if (needs_new_file(error)) {
      RETURN_IF_ERROR(check_same_ledger());
      source_.observer().note(concat("warning: ", name, " ends here, since ", error.message));
      return std::optional<ContinuedBackup>();
    }
    if (error.code != ErrorCode::unverified) return error;
    // If the file is intact, the cluster has another history. That needs an operator.
    const auto read = read_history_file(folder_ / name, source_.observer());
    if (read || read.error().code != ErrorCode::unverified) return error;
    RETURN_IF_ERROR(check_same_ledger());
    RETURN_IF_ERROR(set_aside(name));
    files_.pop_back();
    lacks_.push_back(
        concat("the file before it is now ", name, kDamagedSuffix, ": ", read.error().message));
    return std::optional<ContinuedBackup>();
  }

  // New files would push those of a lost cluster out of the folder. The newest file that has an
  // intact seal decides.
  Result<void> check_same_ledger() {
    std::vector<std::string> names;
    if (!damaged_newest_.empty()) names.push_back(damaged_newest_);
    for (const RotatedFile& file : std::views::reverse(files_)) names.push_back(file.name);
    for (const std::string& name : names) {
      ASSIGN_OR_RETURN(file, os::InputFile::open(folder_ / name));
      const auto old = read_intact_part(file, std::nullopt, source_.observer());
      if (!old && old.error().code == ErrorCode::unverified) continue;
      if (!old) return old.error();
      const Seal& end = old->end;
      if (is_same_ledger(source_, end.checkpoint.height, end.head, end.note)) return {};
      return Error{ErrorCode::configuration, concat((folder_ / name).string(), " is ",
                                                    kOfAnotherLedger, "; name another folder")};
    }
    return {};
  }

  // The new name also keeps a damaged file from replacing its good copy on another machine.
  Result<void> set_aside(const std::string& name) {
    invariant(!files_.empty() && files_.back().name == name, "only a listed file is set aside");
    RETURN_IF_ERROR(disk_.rename(folder_ / name, folder_ / (name + kDamagedSuffix)));
    return disk_.sync_directory(folder_);
  }

  // A file from the future was begun with a wrong clock.
  [[nodiscard]] bool is_new_file_due() const {
    const std::chrono::duration<double> age(
        std::difftime(seconds_since_1970(), files_.back().began));
    return std::chrono::abs(age) >= rotation_.new_after;
  }

  Result<ContinuedBackup> begin_file() {
    const std::string name = stem(last_number_ + 1, seconds_since_1970());
    const std::string path = folder_ / name;
    ASSIGN_OR_RETURN(saved, continue_backup(source_, path + kIncompleteSuffix, FileKind::empty));
    if (!saved.lacks.empty()) return saved;
    invariant(files_.empty() || files_.back().number <= last_number_,
              "the name of a new file replaces no other");
    saved.file = path + kCompleteSuffix;
    RETURN_IF_ERROR(disk_.rename(path + kIncompleteSuffix, saved.file));
    RETURN_IF_ERROR(disk_.sync_directory(folder_));
    files_.push_back({.name = name + kCompleteSuffix, .suffix = kCompleteSuffix});
    return saved;
  }

  // Continuing a file adds nothing that it lacks from its beginning, so each run tries a new one.
  // That stays only if it is complete, or the folder would grow with every run.
  Result<void> try_complete_file(ContinuedBackup& saved) {
    ASSIGN_OR_RETURN(begun, begin_file());
    if (begun.lacks.empty()) {
      saved = std::move(begun);
      return {};
    }
    saved.lacks = std::move(begun.lacks);
    invariant(begun.file != saved.file && begun.file.ends_with(kIncompleteSuffix),
              "an incomplete file is removed only if this run has continued another");
    return disk_.remove(begun.file);
  }

  // Reads an older file once more, since it may have been damaged after its last run.
  Result<bool> is_intact(const std::string& name) {
    const auto read = read_history_file(folder_ / name, source_.observer());
    RETURN_IF_ERROR(source_.observer().check_not_cancelled());
    if (read) return true;
    if (read.error().code == ErrorCode::unverified) {
      RETURN_IF_ERROR(set_aside(name));
      lacks_.push_back(
          concat("an older file is now ", name, kDamagedSuffix, ": ", read.error().message));
    } else {
      source_.observer().note(
          concat("warning: ", name, " does not count for --keep: ", read.error().message));
    }
    return false;
  }

  Result<void> remove_old_files(ContinuedBackup& saved) {
    if (files_.size() <= rotation_.keep) return {};
    invariant(folder_ / files_.back().name == saved.file && files_.back().suffix == kCompleteSuffix,
              "this run has verified the newest file, which is complete");
    std::set<std::string> intact = {files_.back().name};
    files_.pop_back();
    for (; intact.size() < rotation_.keep && !files_.empty(); files_.pop_back()) {
      if (files_.back().suffix != kCompleteSuffix) continue;
      ASSIGN_OR_RETURN(counts, is_intact(files_.back().name));
      if (counts) intact.insert(files_.back().name);
    }
    if (!lacks_.empty()) return {};
    for (const RotatedFile& file : files_) {
      invariant(intact.size() == rotation_.keep && !intact.contains(file.name),
                "a file is removed only while `keep` others are intact");
      RETURN_IF_ERROR(disk_.remove(folder_ / file.name));
      saved.removed.push_back(file.name);
    }
    return {};
  }

  BackupSource& source_;
  std::filesystem::path folder_;
  Rotation rotation_;
  storage::PosixDisk disk_;
  std::vector<RotatedFile> files_;  // the oldest first
  std::uint32_t last_number_ = 0;
  // The name of the newest file, if a run marked it as damaged and failed to begin the next one.
  std::string damaged_newest_;
  std::vector<std::string> lacks_;
};

}  // namespace

Result<void> prepare_backup_folder(const std::filesystem::path& folder) {
  std::error_code error;
  if (std::filesystem::is_directory(folder, error)) return {};
  if (terminal::is_stream(folder) || std::filesystem::exists(folder, error)) {
    return Error{ErrorCode::configuration,
                 "--keep needs a folder, but " + folder.string() + " is a file or a pipe"};
  }
  if (::mkdir(folder.c_str(), S_IRWXU) != 0) return client::io_error("create " + folder.string());
  return storage::PosixDisk().sync_directory(folder / "..");
}

Result<ContinuedBackup> back_up_into_folder(BackupSource& source,
                                            const std::filesystem::path& folder,
                                            const Rotation& rotation) {
  const auto lock = client::lock_beside(folder / "backup", Duration::zero());
  if (lock) return BackupFolder(source, folder, rotation).run();
  if (lock.error().code != ErrorCode::timeout) return lock.error();
  return Error{ErrorCode::io, "another process writes a backup into " + folder.string()};
}

}  // namespace paxledger::backup
