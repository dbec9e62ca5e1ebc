#include "storage/disk/disk.hpp"

#include <algorithm>

namespace paxledger::storage {

std::string parent_of(const std::string& path) {
  const std::size_t slash = path.find_last_of('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

Result<std::string> read_file(Disk& disk, const std::string& path, std::uint64_t bytes_max) {
  auto file = disk.open(path, Disk::Access::read);
  if (!file) return file.error();
  const auto size = (*file)->size();
  if (!size) return size.error();
  std::string data(std::min(*size, bytes_max), '\0');
  const auto count = (*file)->read_at(0, data);
  if (!count) return count.error();
  data.resize(*count);
  return data;
}

}  // namespace paxledger::storage
