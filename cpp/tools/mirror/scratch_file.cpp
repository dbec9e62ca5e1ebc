#include "tools/mirror/scratch_file.hpp"

#include <unistd.h>

#include "client/transport/files.hpp"

namespace paxledger::mirror {

ScratchFile::~ScratchFile() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

Result<void> ScratchFile::append(std::string_view bytes) {
  if (descriptor_ < 0) descriptor_ = net::open_temporary_file();
  if (descriptor_ < 0 || !net::write_fully(descriptor_, bytes)) {
    return client::io_error("write a temporary copy of etcd's data in " + net::temporary_folder() +
                            " (TMPDIR names another folder)");
  }
  size_ += bytes.size();
  return {};
}

Result<std::string> ScratchFile::read(std::uint64_t offset, std::size_t size) const {
  std::string bytes(size, '\0');
  if (net::read_fully_at(descriptor_, offset, bytes)) return bytes;
  return client::io_error("read a temporary file in " + net::temporary_folder());
}

}  // namespace paxledger::mirror
