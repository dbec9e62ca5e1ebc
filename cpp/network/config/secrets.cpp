#include "network/config/secrets.hpp"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>

#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/try.hpp"

namespace paxledger::config {

// Z85 has no character that YAML treats in a special way between double quotes.
bool is_key(std::string_view text) {
  constexpr std::size_t kCharacters = 40;
  constexpr std::string_view kZ85 = ".-:+=^!/*?&<>()[]{}@%$#";
  return text.size() == kCharacters && std::all_of(text.begin(), text.end(), [&](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                  kZ85.find(c) != std::string_view::npos;
         });
}

Result<void> check_private(const std::filesystem::path& path) {
  struct stat file {};
  if (::stat(path.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) return {};
  const mode_t open = file.st_mode & (S_IRWXG | S_IRWXO);
  if (open == 0) return {};
  // root has given it to a group, as Kubernetes does for a pod's fsGroup.
  if (open == S_IRGRP && file.st_uid == 0 && ::geteuid() != 0) return {};
  // A mounted secret cannot be changed here. The mount determines who can read it.
  struct statvfs mount {};
  if (::statvfs(path.c_str(), &mount) == 0 && (mount.f_flag & ST_RDONLY) != 0) return {};
  return Error{ErrorCode::configuration,
               path.string() + ": other users may read this secret; chmod 600 it"};
}

Result<std::string> read_secret(const std::filesystem::path& path) {
  std::error_code unknown;
  if (!std::filesystem::exists(path, unknown) && !unknown) return std::string();
  const auto text = os::read_whole_file(path);
  if (!text) return Error{ErrorCode::configuration, text.error().message};
  std::string secret = os::first_word(*text);
  if (secret.empty()) return secret;
  RETURN_IF_ERROR(check_private(path));
  return secret;
}

}  // namespace paxledger::config
