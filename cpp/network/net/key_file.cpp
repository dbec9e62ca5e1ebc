#include "network/net/key_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "base/os/descriptor.hpp"
#include "base/os/input_file.hpp"
#include "base/os/sync.hpp"
#include "base/os/text_file.hpp"
#include "base/try.hpp"

namespace paxledger::net {

Result<KeyPair> read_or_make_key(const std::string& file) {
  if (auto made = os::make_folder_durably(std::filesystem::path(file).parent_path()); !made) {
    return Error{ErrorCode::io, "cannot write " + file + ": " + made.error().message};
  }
  std::error_code ignored;  // open() says what is wrong
  // A crash or a full disk may have left it empty.
  if (std::filesystem::file_size(file, ignored) == 0) std::filesystem::remove(file, ignored);
  const os::Descriptor descriptor(
      ::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!descriptor.is_open() && errno == EEXIST) {
    ASSIGN_OR_RETURN(text, os::read_whole_file(file));
    auto keys = key_pair_of(os::first_word(text));
    if (!keys) return Error{keys.error().code, file + ": " + keys.error().message};
    return keys;
  }
  KeyPair keys = draw_key_pair();
  const std::string line = keys.secret_key + "\n";
  const bool written = descriptor.is_open() &&
                       ::write(descriptor.get(), line.data(), line.size()) == std::ssize(line) &&
                       ::fsync(descriptor.get()) == 0;
  const int reason = errno;
  if (!written) return Error{ErrorCode::io, "cannot write " + file + ": " + std::strerror(reason)};
  RETURN_IF_ERROR(os::sync_folder_of(file));
  return keys;
}

}  // namespace paxledger::net
