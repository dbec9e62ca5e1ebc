#include "base/os/privacy.hpp"

#include <sys/stat.h>
#include <unistd.h>

namespace paxledger::os {

Result<void> make_private(const std::filesystem::path& path) {
  namespace fs = std::filesystem;
  constexpr fs::perms kOfOthers = fs::perms::group_all | fs::perms::others_all;
  std::error_code error;
  const fs::file_status status = fs::status(path, error);
  if (!fs::exists(status) || (status.permissions() & kOfOthers) == fs::perms::none) return {};
  fs::permissions(path, kOfOthers, fs::perm_options::remove, error);
  if (!error) return {};
  return Error{ErrorCode::io,
               "cannot close " + path.string() + " to other users: " + error.message()};
}

bool make_standard_output_private() {
  struct stat output {};
  const bool is_file = ::fstat(STDOUT_FILENO, &output) == 0 && S_ISREG(output.st_mode);
  if (is_file) ::fchmod(STDOUT_FILENO, S_IRUSR | S_IWUSR);
  return is_file;
}

}  // namespace paxledger::os
