#include "disk/storage/disk/disk.hpp"

#include <algorithm>

#include "base/try.hpp"

namespace paxledger::storage {

std::string parent_of(const std::string& path) {
  const std::size_t slash = path.find_last_of('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

Result<std::string> read_file(Disk& disk, const std::string& path, std::uint64_t bytes_max) {
  ASSIGN_OR_RETURN(file, disk.open(path, Disk::Access::read));
  ASSIGN_OR_RETURN(size, file->size());
  std::string data(std::min(size, bytes_max), '\0');
  ASSIGN_OR_RETURN(count, file->read_at(0, data));
  data.resize(count);
  return data;
}

}  // namespace paxledger::storage
