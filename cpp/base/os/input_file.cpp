#include "base/os/input_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "base/os/scratch_file.hpp"
#include "base/try.hpp"

namespace paxledger::os {
namespace {

std::string errno_text() {
  return std::generic_category().message(errno);
}

Error cannot_copy(const std::string& name) {
  const std::string reason = errno_text();
  return {ErrorCode::io, "cannot copy " + name + " to " + temporary_folder() + ": " + reason +
                             "; name another folder with TMPDIR"};
}

}  // namespace

Result<InputFile> InputFile::open(const std::filesystem::path& path) {
  const bool is_standard = path == kStandardInput;
  InputFile file(is_standard ? "standard input" : path.string());
  file.descriptor_ = Descriptor(is_standard ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                            : ::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat status {};
  if (!file.descriptor_.is_open() || ::fstat(file.descriptor_.get(), &status) != 0) {
    return file.failure();
  }
  if (S_ISREG(status.st_mode)) file.size_ = static_cast<std::uint64_t>(status.st_size);
  return file;
}

Error InputFile::failure() const {
  // Drives report lost data with EIO, and file systems with checksums also with the other two.
  const bool is_lost = size_ && (errno == EIO || errno == EBADMSG || errno == EUCLEAN);
  const std::string reason = errno_text();
  return {ErrorCode::io, "cannot read " + name_ + ": " + reason,
          is_lost ? Reason::bad_sector : Reason::none};
}

Result<std::size_t> InputFile::read_some(std::span<char> buffer) {
  if (!peeked_.empty()) {
    const std::size_t count = peeked_.copy(buffer.data(), buffer.size());
    peeked_.erase(0, count);
    return count;
  }
  if (has_ended_) return std::size_t{0};
  const std::optional<std::size_t> count = os::read_some(descriptor_.get(), buffer);
  if (!count) return failure();
  has_ended_ = *count == 0;
  if (copy_.is_open() && !write_fully(copy_.get(), {buffer.data(), *count})) {
    return cannot_copy(name_);
  }
  return *count;
}

Result<std::size_t> InputFile::read(std::span<char> buffer) {
  std::size_t filled = 0;
  while (filled < buffer.size()) {
    ASSIGN_OR_RETURN(count, read_some(buffer.subspan(filled)));
    if (count == 0) break;
    filled += count;
    offset_ += count;
  }
  return filled;
}

Result<std::string> InputFile::read(std::size_t size) {
  constexpr std::size_t kStepBytes = 65'536;
  std::string bytes;
  for (std::size_t filled = 0; filled == bytes.size() && filled < size;) {
    bytes.resize(filled + std::min(kStepBytes, size - filled));
    ASSIGN_OR_RETURN(count, read(std::span(bytes).subspan(filled)));
    filled += count;
    if (filled < bytes.size()) return bytes.substr(0, filled);
  }
  return bytes;
}

Result<std::string> InputFile::peek(std::size_t size) {
  ASSIGN_OR_RETURN(bytes, read(size));
  peeked_.insert(0, bytes);
  offset_ -= bytes.size();
  return bytes;
}

Result<void> InputFile::keep() {
  if (size_) return {};
  copy_ = open_temporary_file();
  if (!copy_.is_open()) return cannot_copy(name_);
  return {};
}

Result<void> InputFile::rewind() {
  if (copy_.is_open()) descriptor_ = std::move(copy_);
  const std::uint64_t position = offset_ + peeked_.size();
  if (::lseek(descriptor_.get(), -static_cast<off_t>(position), SEEK_CUR) < 0) return failure();
  if (!size_) size_ = position;
  offset_ = 0;
  peeked_.clear();
  has_ended_ = false;
  return {};
}

Result<std::string> InputFile::read_at(std::uint64_t offset, std::size_t size) const {
  std::string bytes(size, '\0');
  if (!read_fully_at(descriptor_.get(), offset, bytes)) return failure();
  return bytes;
}

Result<std::string> read_whole_file(const std::filesystem::path& path) {
  constexpr std::size_t kBytesMax = std::size_t{64} << 20U;
  ASSIGN_OR_RETURN(file, InputFile::open(path));
  auto bytes = file.read(kBytesMax + 1);
  if (!bytes || bytes->size() <= kBytesMax) return bytes;
  return Error{ErrorCode::io, "cannot read " + file.name() + ": it is larger than 64 MiB"};
}

}  // namespace paxledger::os
