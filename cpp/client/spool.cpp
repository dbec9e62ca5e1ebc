// In the file:  page := proof:str {key:str value:str revision:u64}*
#include "client/spool.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <string>
#include <utility>

#include "base/byte_reader.hpp"
#include "client/files.hpp"
#include "net/input_file.hpp"

namespace paxledger::client {

Spool::~Spool() {
  if (file_ >= 0) ::close(file_);
}

Result<void> Spool::push(Page page) {
  if (is_unwritable_) {
    after_file_.push_back(std::move(page));
    return {};
  }
  std::size_t size = page.proof.size();
  for (const auto& item : page.items) size += sizeof item + item.key.size() + item.value.size();
  if (file_ < 0 && size <= room_) {
    room_ -= size;
    in_memory_.push_back(std::move(page));
    return {};
  }
  if (file_ < 0) {
    std::string name = net::temporary_folder() + "/paxledger-scan-XXXXXX";
    file_ = ::mkostemp(name.data(), O_CLOEXEC);
    if (file_ >= 0) ::unlink(name.c_str());
  }
  std::string bytes;
  bytes.reserve(size);
  append_sized(bytes, page.proof.view());
  for (const auto& item : page.items) {
    append_sized(bytes, item.key.view());
    append_sized(bytes, item.value.view());
    append_le(bytes, item.revision.value());
  }
  if (file_ < 0 || !net::write_fully(file_, bytes)) {
    is_unwritable_ = true;
    after_file_.push_back(std::move(page));
    return {};
  }
  sizes_in_file_.push_back(bytes.size());
  return {};
}

Result<Page> Spool::pop() {
  invariant(!empty(), "a page is taken from a spool that has one");
  Page page;
  if (!in_memory_.empty() || sizes_in_file_.empty()) {
    std::deque<Page>& pages = in_memory_.empty() ? after_file_ : in_memory_;
    page = std::move(pages.front());
    pages.pop_front();
    return page;
  }
  std::string bytes(sizes_in_file_.front(), '\0');
  if (::pread(file_, bytes.data(), bytes.size(), static_cast<off_t>(read_offset_)) !=
      std::ssize(bytes)) {
    return io_error("read the temporary file of a scan");
  }
  sizes_in_file_.pop_front();
  read_offset_ += bytes.size();
  ByteReader in(bytes);
  page.proof = SharedBytes::copy_of(in.sized());
  while (!in.empty()) {
    page.items.push_back({SharedBytes::copy_of(in.sized()), SharedBytes::copy_of(in.sized()),
                          Revision(in.number<std::uint64_t>())});
  }
  return page;
}

}  // namespace paxledger::client
