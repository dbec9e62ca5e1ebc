// The file is a sequence of pages, whose sizes stay in memory:
//
//   page := proof:str {key:str value:str revision:u64 created:u64 version:u64 lease:u64}*
#include "client/transport/spool.hpp"

#include <string>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/try.hpp"
#include "client/transport/files.hpp"

namespace paxledger::client {

namespace {

std::size_t bytes_of(const Page& page) {
  std::size_t size = page.proof.size();
  for (const auto& item : page.items) size += sizeof item + item.key.size() + item.value.size();
  return size;
}

}  // namespace

Result<void> Spool::push(Page page) {
  std::unique_lock lock(mutex_);
  store(std::move(page));
  notify(std::move(lock));
  return {};
}

void Spool::keep_open() {
  const std::lock_guard lock(mutex_);
  is_open_ = true;
}

void Spool::finish(Result<void> end) {
  std::unique_lock lock(mutex_);
  is_open_ = false;
  end_ = std::move(end);
  notify(std::move(lock));
}

bool Spool::empty() const {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return has_pages() || !is_open_; });
  return !has_pages() && end_.ok();
}

bool Spool::is_ready(bool until_finished) const {
  const std::lock_guard lock(mutex_);
  return !is_open_ || (!until_finished && has_pages());
}

void Spool::when_ready(bool until_finished, std::function<void()> ready) {
  std::unique_lock lock(mutex_);
  waiting_.emplace_back(until_finished, std::move(ready));
  notify(std::move(lock));
}

void Spool::notify(std::unique_lock<std::mutex> lock) {
  std::vector<std::function<void()>> due;
  for (auto& [until_finished, ready] : std::exchange(waiting_, {})) {
    if (!is_open_ || (!until_finished && has_pages())) {
      due.push_back(std::move(ready));
    } else {
      waiting_.emplace_back(until_finished, std::move(ready));
    }
  }
  lock.unlock();
  changed_.notify_all();
  for (const auto& ready : due) ready();
}

void Spool::store(Page page) {
  if (is_unwritable_) {
    after_file_.push_back(std::move(page));
    return;
  }
  const std::size_t size = bytes_of(page);
  if (!file_.is_open() && size <= room_) {
    room_ -= size;
    in_memory_.push_back(std::move(page));
    return;
  }
  std::string bytes;
  bytes.reserve(size);
  append_sized(bytes, page.proof.view());
  for (const auto& item : page.items) {
    append_sized(bytes, item.key.view());
    append_sized(bytes, item.value.view());
    append_le(bytes, item.revision.value());
    append_le(bytes, item.created.value());
    append_le(bytes, item.version);
    append_le(bytes, item.lease.value());
  }
  if (!file_.append(bytes)) {
    is_unwritable_ = true;
    after_file_.push_back(std::move(page));
    return;
  }
  sizes_in_file_.push_back(bytes.size());
}

Result<Page> Spool::pop() {
  const std::lock_guard lock(mutex_);
  invariant(has_pages() || !end_, "a page is taken from a spool that has one");
  if (!has_pages()) return std::exchange(end_, {}).error();
  Page page;
  if (!in_memory_.empty() || sizes_in_file_.empty()) {
    std::deque<Page>& pages = in_memory_.empty() ? after_file_ : in_memory_;
    page = std::move(pages.front());
    pages.pop_front();
    room_ += bytes_of(page);
    return page;
  }
  std::string bytes(sizes_in_file_.front(), '\0');
  if (!file_.read_at(read_offset_, bytes)) {
    return io_error("read the temporary file of a scan");
  }
  sizes_in_file_.pop_front();
  read_offset_ += bytes.size();
  ByteReader in(bytes);
  page.proof = SharedBytes::copy_of(in.sized());
  while (!in.empty()) {
    page.items.push_back({SharedBytes::copy_of(in.sized()), SharedBytes::copy_of(in.sized()),
                          in.id<Revision>(), in.id<Revision>(), in.number<std::uint64_t>(),
                          in.id<LeaseId>()});
  }
  return page;
}

Result<void> Spool::drain(const std::function<void(const kv::ScanItem&)>& visit) {
  while (!empty()) {
    ASSIGN_OR_RETURN(page, pop());
    for (const kv::ScanItem& item : page.items) visit(item);
  }
  return {};
}

}  // namespace paxledger::client
