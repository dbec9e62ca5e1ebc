#include "base/os/input_file.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "base/try.hpp"

namespace paxledger::os {
namespace {

std::string errno_text() {
  return std::generic_category().message(errno);
}

// Whether a failed read() or write() can be repeated. A parent may have made a pipe non-blocking.
bool can_repeat(int descriptor, std::int16_t event) {
  if (errno != EAGAIN) return errno == EINTR;
  pollfd wanted{.fd = descriptor, .events = event};
  return ::poll(&wanted, 1, -1) >= 0 || errno == EINTR;
}

Error cannot_copy(const std::string& name) {
  const std::string reason = errno_text();
  return {ErrorCode::io, "cannot copy " + name + " to " + temporary_folder() + ": " + reason +
                             "; name another folder with TMPDIR"};
}

}  // namespace

InputFile::InputFile(int descriptor, std::string name)
    : descriptor_(descriptor), name_(std::move(name)) {}

InputFile::InputFile(InputFile&& other) noexcept
    : descriptor_(std::exchange(other.descriptor_, -1)),
      copy_(std::exchange(other.copy_, -1)),
      name_(std::move(other.name_)),
      peeked_(std::move(other.peeked_)),
      has_ended_(other.has_ended_),
      offset_(other.offset_),
      size_(other.size_) {}

InputFile::~InputFile() {
  if (descriptor_ >= 0) ::close(descriptor_);
  if (copy_ >= 0) ::close(copy_);
}

Result<InputFile> InputFile::open(const std::filesystem::path& path) {
  const bool is_standard = path == kStandardInput;
  InputFile file(-1, is_standard ? "standard input" : path.string());
  file.descriptor_ = is_standard ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                 : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  struct stat status {};
  if (file.descriptor_ < 0 || ::fstat(file.descriptor_, &status) != 0) return file.failure();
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
  while (!has_ended_) {
    const ssize_t got = ::read(descriptor_, buffer.data(), buffer.size());
    if (got < 0 && !can_repeat(descriptor_, POLLIN)) return failure();
    has_ended_ = got == 0;
    if (got <= 0) continue;
    const auto count = static_cast<std::size_t>(got);
    if (copy_ >= 0 && !write_fully(copy_, {buffer.data(), count})) return cannot_copy(name_);
    return count;
  }
  return std::size_t{0};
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
  if (copy_ < 0) return cannot_copy(name_);
  return {};
}

Result<void> InputFile::rewind() {
  if (copy_ >= 0) ::close(std::exchange(descriptor_, std::exchange(copy_, -1)));
  const std::uint64_t position = offset_ + peeked_.size();
  if (::lseek(descriptor_, -static_cast<off_t>(position), SEEK_CUR) < 0) return failure();
  if (!size_) size_ = position;
  offset_ = 0;
  peeked_.clear();
  has_ended_ = false;
  return {};
}

Result<std::string> InputFile::read_at(std::uint64_t offset, std::size_t size) const {
  std::string bytes(size, '\0');
  if (!read_fully_at(descriptor_, offset, bytes)) return failure();
  return bytes;
}

Result<std::string> read_whole_file(const std::filesystem::path& path) {
  constexpr std::size_t kBytesMax = std::size_t{64} << 20U;
  ASSIGN_OR_RETURN(file, InputFile::open(path));
  auto bytes = file.read(kBytesMax + 1);
  if (!bytes || bytes->size() <= kBytesMax) return bytes;
  return Error{ErrorCode::io, "cannot read " + file.name() + ": it is larger than 64 MiB"};
}

std::string temporary_folder() {
  const char* const chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen != 0 ? chosen : "/var/tmp";
}

int open_temporary_file() {
  std::string name = temporary_folder() + "/paxledger-XXXXXX";
  const int descriptor = ::mkostemp(name.data(), O_CLOEXEC);
  if (descriptor >= 0) ::unlink(name.c_str());
  return descriptor;
}

bool read_fully_at(int descriptor, std::uint64_t offset, std::span<char> buffer) {
  for (std::size_t filled = 0; filled < buffer.size();) {
    const ssize_t got = ::pread(descriptor, buffer.data() + filled, buffer.size() - filled,
                                static_cast<off_t>(offset + filled));
    if (got == 0) errno = ENODATA;
    if (got <= 0 && errno != EINTR) return false;
    if (got > 0) filled += static_cast<std::size_t>(got);
  }
  return true;
}

bool write_fully(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(descriptor, bytes.data(), bytes.size());
    if (written < 0 && !can_repeat(descriptor, POLLOUT)) return false;
    if (written > 0) bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

}  // namespace paxledger::os
