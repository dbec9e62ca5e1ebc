#include "config/credentials.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "kv/user.hpp"
#include "net/key_file.hpp"

namespace paxledger::config {

std::string user_key_of(const Configuration& credentials) {
  const auto keys = net::key_pair_of(credentials.secret_key);
  return keys ? std::string(kv::kUserPrefix) + keys->public_key : std::string();
}

Result<void> move_credentials(const Configuration& credentials, const Configuration& cluster) {
  const std::string text =
      "# The secret key of a user: nobody else may read this file.\nsecret: \"" +
      credentials.secret_key + "\"\n" + cluster.nodes_text();
  const std::string file = credentials.file;
  std::string temporary = file + ".XXXXXX";
  const int descriptor = ::mkostemp(temporary.data(), O_CLOEXEC);
  if (descriptor >= 0) errno = ENOSPC;  // a short write sets none
  const bool is_done =
      descriptor >= 0 && ::write(descriptor, text.data(), text.size()) == std::ssize(text) &&
      ::fsync(descriptor) == 0 && std::rename(temporary.c_str(), file.c_str()) == 0;
  const int reason = errno;
  if (descriptor >= 0) ::close(descriptor);
  if (is_done) return net::sync_folder_of(file);
  if (descriptor >= 0) ::unlink(temporary.c_str());
  return Error{ErrorCode::io, "cannot write " + file + ": " + std::strerror(reason)};
}

}  // namespace paxledger::config
