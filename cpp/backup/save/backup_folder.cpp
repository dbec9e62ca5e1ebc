#include "backup/save/backup_folder.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <charconv>
#include <ctime>
#include <iomanip>
#include <locale>
#include <sstream>
#include <utility>

#include "backup/concat.hpp"
#include "base/try.hpp"
#include "client/transport/files.hpp"
#include "net/replace_file.hpp"
#include "storage/disk/posix_disk.hpp"
#include "terminal/streams.hpp"

namespace paxledger::backup {
namespace {

constexpr const char* kNameTimeFormat = "%Y%m%dT%H%M%SZ";
constexpr const char* kCompleteSuffix = ".backup";
constexpr const char* kIncompleteSuffix = ".incomplete.backup";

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
    saved->lacks.insert(saved->lacks.end(), lacks_.begin(), lacks_.end());
    if (saved->lacks.empty() && source_.is_current())
      RETURN_IF_ERROR(remove_old_files(saved->removed));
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
      } else if (file->suffix.starts_with(
                     std::string(kIncompleteSuffix).append(net::kPartialInfix))) {
        RETURN_IF_ERROR(disk_.remove(folder_ / name));
      }
    }
    return {};
  }

  // The result is empty if a new file must follow.
  Result<std::optional<ContinuedBackup>> continue_newest() {
    if (files_.empty()) return std::optional<ContinuedBackup>();
    const std::string name = files_.back().name;
    auto saved = continue_backup(source_, folder_ / name, FileKind::history_backup);
    if (saved) return std::optional(std::move(*saved));
    const Error& error = saved.error();
    if (needs_new_file(error)) {
      source_.observer().note(concat("warning: ", name, " ends here, since ", error.message));
      return std::optional<ContinuedBackup>();
    }
    if (error.code != ErrorCode::unverified) return error;
    // If the file is intact, the cluster has another history. That needs an operator.
    const auto read = read_history_file(folder_ / name, source_.observer());
    if (read || read.error().code != ErrorCode::unverified) return error;
    RETURN_IF_ERROR(disk_.rename(folder_ / name, folder_ / (name + ".damaged")));
    files_.pop_back();
    lacks_.push_back(
        concat("the file before it is now ", name, ".damaged: ", read.error().message));
    return std::optional<ContinuedBackup>();
  }

  // A file from the future was begun with a wrong clock.
  [[nodiscard]] bool is_new_file_due() const {
    const std::chrono::duration<double> age(std::difftime(std::time(nullptr), files_.back().began));
    return std::chrono::abs(age) >= rotation_.new_after;
  }

  Result<ContinuedBackup> begin_file() {
    const std::string name = stem(last_number_ + 1, std::time(nullptr));
    const std::string path = folder_ / name;
    ASSIGN_OR_RETURN(saved, continue_backup(source_, path + kIncompleteSuffix, FileKind::empty));
    if (!saved.lacks.empty()) return saved;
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
    return disk_.remove(begun.file);
  }

  Result<void> remove_old_files(std::vector<std::string>& removed) {
    for (unsigned kept = 0; kept < rotation_.keep && !files_.empty(); files_.pop_back()) {
      if (files_.back().suffix == kCompleteSuffix) ++kept;
    }
    for (const RotatedFile& file : files_) {
      RETURN_IF_ERROR(disk_.remove(folder_ / file.name));
      removed.push_back(file.name);
    }
    return {};
  }

  BackupSource& source_;
  std::filesystem::path folder_;
  Rotation rotation_;
  storage::PosixDisk disk_;
  std::vector<RotatedFile> files_;  // the oldest first
  std::uint32_t last_number_ = 0;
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
