#include "base/os/sync.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/os/descriptor.hpp"
#include "base/try.hpp"

namespace paxledger::os {

Result<void> sync_path(const std::filesystem::path& path) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  // EINVAL means that this file system has nothing to sync.
  if (file.is_open() && (::fsync(file.get()) == 0 || errno == EINVAL)) return {};
  const int reason = errno;
  return Error{ErrorCode::io, "cannot sync " + path.string() + ": " + std::strerror(reason)};
}

Result<void> sync_folder_of(const std::filesystem::path& file) {
  return sync_path(file.has_parent_path() ? file.parent_path() : ".");
}

Result<void> make_folder_durably(const std::filesystem::path& folder) {
  std::error_code error;
  if (folder.empty() || std::filesystem::exists(folder, error)) return {};
  RETURN_IF_ERROR(make_folder_durably(folder.parent_path()));
  if (::mkdir(folder.c_str(), S_IRWXU) == 0 || errno == EEXIST) return sync_folder_of(folder);
  const int reason = errno;
  return Error{ErrorCode::io, "cannot create " + folder.string() + ": " + std::strerror(reason)};
}

}  // namespace paxledger::os
