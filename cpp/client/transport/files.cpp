#include "client/transport/files.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <thread>

#include "client/transport/session.hpp"

namespace paxledger::client {

Error io_error(const std::string& what) {
  return {ErrorCode::io, "cannot " + what + ": " + std::strerror(errno)};
}

Result<void> write_atomically(const std::filesystem::path& file, std::string_view bytes) {
  const std::string temporary = file.string() + "." + std::to_string(draw_random());
  const int out = ::open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
  if (out < 0) return io_error("write " + file.string());
  Result<void> result;
  if (!net::write_fully(out, bytes) || ::fdatasync(out) != 0 ||
      ::rename(temporary.c_str(), file.c_str()) != 0) {
    result = io_error("write " + file.string());
    ::unlink(temporary.c_str());
  }
  ::close(out);
  // The new name must survive a power failure, too. A directory that we cannot read has no sync.
  const int directory = ::open((file.parent_path() / ".").c_str(), O_RDONLY | O_CLOEXEC);
  if (directory < 0) return result;
  if (result && ::fsync(directory) != 0 && errno != EINVAL)
    result = io_error("sync " + file.string());
  ::close(directory);
  return result;
}

Result<std::shared_ptr<void>> lock_beside(const std::filesystem::path& file, Duration timeout) {
  std::error_code ignored;  // open() reports it
  std::filesystem::create_directories(file.parent_path(), ignored);
  const std::string name = file.string() + ".lock";
  const int descriptor = ::open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0666);
  if (descriptor < 0) return io_error("write " + name);
  std::shared_ptr<void> held(nullptr, [descriptor](void*) {
    ::flock(descriptor, LOCK_UN);  // a fork may have the descriptor too
    ::close(descriptor);
  });
  const auto end = std::chrono::steady_clock::now() + timeout;
  while (::flock(descriptor, LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return io_error("lock " + name);
    if (std::chrono::steady_clock::now() >= end) {
      return Error{ErrorCode::timeout, "another process holds the lock " + name};
    }
    std::this_thread::sleep_for(std::chrono::microseconds(200));
  }
  return held;
}

}  // namespace paxledger::client
