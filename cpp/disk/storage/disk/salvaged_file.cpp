#include "disk/storage/disk/salvaged_file.hpp"

#include <algorithm>

#include "base/try.hpp"

namespace paxledger::storage {

Result<std::size_t> SalvagedFile::read_at(std::uint64_t offset, std::span<char> into) {
  constexpr std::uint64_t kPageBytes = 4096;
  auto whole = file_->read_at(offset, into);
  if (whole || whole.error().reason != Reason::bad_sector) return whole;

  ASSIGN_OR_RETURN(file_bytes, file_->size());
  const std::uint64_t end = std::min(offset + into.size(), file_bytes);
  std::uint64_t at = offset;
  while (at < end) {
    const std::uint64_t page_end = std::min(end, (at / kPageBytes + 1) * kPageBytes);
    const std::span<char> page = into.subspan(at - offset, page_end - at);
    if (const auto read = file_->read_at(at, page); !read) {
      if (read.error().reason != Reason::bad_sector) return read.error();
      if (bad_sector_.empty()) bad_sector_ = read.error().message;
      std::ranges::fill(page, '\xff');
    }
    at = page_end;
  }
  return at - offset;
}

Result<std::unique_ptr<File>> open_expected(Disk& disk, const std::string& path) {
  auto file = disk.open(path, Disk::Access::read);
  if (file) return file;
  const auto exists = disk.exists(path);
  if (exists && !*exists) return Error{ErrorCode::damaged, path + " is missing"};
  return file;
}

}  // namespace paxledger::storage
