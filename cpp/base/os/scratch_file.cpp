#include "base/os/scratch_file.hpp"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cstdlib>

namespace paxledger::os {

std::string temporary_folder() {
  const char* const chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen != 0 ? chosen : "/var/tmp";
}

Descriptor open_temporary_file() {
  std::string name = temporary_folder() + "/paxledger-XXXXXX";
  Descriptor file(::mkostemp(name.data(), O_CLOEXEC));
  if (file.is_open()) ::unlink(name.c_str());
  return file;
}

bool ScratchFile::open() {
  if (!is_open()) file_ = open_temporary_file();
  return is_open();
}

bool ScratchFile::append(std::string_view bytes) {
  if (!open() || !write_fully(file_.get(), bytes)) return false;
  size_ += bytes.size();
  return true;
}

bool ScratchFile::read_at(std::uint64_t offset, std::span<char> buffer) const {
  return read_fully_at(file_.get(), offset, buffer);
}

std::optional<DiskSpace> ScratchFile::disk_space() const {
  struct statvfs disk {};
  if (::fstatvfs(file_.get(), &disk) != 0) return std::nullopt;
  return DiskSpace{disk.f_blocks * disk.f_frsize, disk.f_bavail * disk.f_frsize};
}

}  // namespace paxledger::os
