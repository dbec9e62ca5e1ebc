#include "network/net/key_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "base/text.hpp"
#include "base/try.hpp"
#include "network/net/input_file.hpp"

namespace paxledger::net {

Result<void> sync_path(const std::filesystem::path& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  // EINVAL: this file system has nothing to sync.
  const bool synced = descriptor >= 0 && (::fsync(descriptor) == 0 || errno == EINVAL);
  const int reason = errno;
  if (descriptor >= 0) ::close(descriptor);
  if (synced) return {};
  return Error{ErrorCode::io, "cannot sync " + path.string() + ": " + std::strerror(reason)};
}

Result<void> sync_folder_of(const std::filesystem::path& file) {
  return sync_path(file.has_parent_path() ? file.parent_path() : ".");
}

Result<void> make_folder_durably(const std::filesystem::path& folder) {
  std::error_code error;
  if (folder.empty() || std::filesystem::exists(folder, error)) return {};
  RETURN_IF_ERROR(make_folder_durably(folder.parent_path()));
  std::filesystem::create_directory(folder, error);
  if (!error) return sync_folder_of(folder);
  return Error{ErrorCode::io, "cannot create " + folder.string() + ": " + error.message()};
}

Result<KeyPair> read_or_make_key(const std::string& file) {
  if (auto made = make_folder_durably(std::filesystem::path(file).parent_path()); !made) {
    return Error{ErrorCode::io, "cannot write " + file + ": " + made.error().message};
  }
  std::error_code ignored;  // open() says what is wrong
  // A crash or a full disk may have left it empty.
  if (std::filesystem::file_size(file, ignored) == 0) std::filesystem::remove(file, ignored);
  const int descriptor = ::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (descriptor < 0 && errno == EEXIST) {
    ASSIGN_OR_RETURN(text, read_whole_file(file));
    auto keys = key_pair_of(first_word(text));
    if (!keys) return Error{keys.error().code, file + ": " + keys.error().message};
    return keys;
  }
  KeyPair keys = draw_key_pair();
  const std::string line = keys.secret_key + "\n";
  const bool written = descriptor >= 0 &&
                       ::write(descriptor, line.data(), line.size()) == std::ssize(line) &&
                       ::fsync(descriptor) == 0;
  const int reason = errno;
  if (descriptor >= 0) ::close(descriptor);
  if (!written) return Error{ErrorCode::io, "cannot write " + file + ": " + std::strerror(reason)};
  RETURN_IF_ERROR(sync_folder_of(file));
  return keys;
}

}  // namespace paxledger::net
