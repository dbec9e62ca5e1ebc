#include "config/replace_file.hpp"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <string>

#include "net/key_file.hpp"

namespace paxledger::config {
namespace {

Result<void> write_and_rename(const std::filesystem::path& file, std::string_view text,
                              bool syncs) {
  // The node and a command may write at the same time.
  const std::string temporary = file.string() + "." + std::to_string(::getpid()) + ".new";
  std::ofstream out(temporary, std::ios::binary | std::ios::trunc);
  out << text;
  out.close();
  Result<void> done;
  if (!out) done = Error{ErrorCode::io, "cannot write " + temporary + ": " + std::strerror(errno)};
  if (done && syncs) done = net::sync_path(temporary);
  std::error_code error;
  if (done) std::filesystem::rename(temporary, file, error);
  if (error) done = Error{ErrorCode::io, "cannot write " + file.string() + ": " + error.message()};
  if (!done) std::filesystem::remove(temporary, error);
  return done && syncs ? net::sync_folder_of(file) : done;
}

}  // namespace

Result<void> replace_file(const std::filesystem::path& file, std::string_view text) {
  return write_and_rename(file, text, false);
}

Result<void> replace_file_durably(const std::filesystem::path& file, std::string_view text) {
  return write_and_rename(file, text, true);
}

}  // namespace paxledger::config
