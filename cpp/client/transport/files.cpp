#include "client/transport/files.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <thread>

#include "base/os/descriptor.hpp"
#include "base/os/replace_file.hpp"

namespace paxledger::client {

Error io_error(const std::string& what) {
  return {ErrorCode::io, "cannot " + what + ": " + std::strerror(errno)};
}

Result<void> write_atomically(const std::filesystem::path& file, std::string_view bytes) {
  return os::replace_file(file, bytes, {.sync = os::Sync::file_and_readable_folder});
}

Result<std::shared_ptr<void>> lock_beside(const std::filesystem::path& file, Duration timeout) {
  std::error_code ignored;  // open() reports it
  std::filesystem::create_directories(file.parent_path(), ignored);
  const std::string name = file.string() + ".lock";
  const auto lock =
      std::make_shared<os::Descriptor>(::open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0666));
  if (!lock->is_open()) return io_error("write " + name);
  std::shared_ptr<void> held(nullptr, [lock](void*) {
    ::flock(lock->get(), LOCK_UN);  // A fork may have the descriptor too.
  });
  const auto end = std::chrono::steady_clock::now() + timeout;
  while (::flock(lock->get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return io_error("lock " + name);
    if (std::chrono::steady_clock::now() >= end) {
      return Error{ErrorCode::timeout, "another process holds the lock " + name};
    }
    std::this_thread::sleep_for(std::chrono::microseconds(200));
  }
  return held;
}

}  // namespace paxledger::client
