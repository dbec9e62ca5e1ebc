#include "servers/zeromq/logic/reader_memory.hpp"

#include <algorithm>

#include "servers/zeromq/logic/page.hpp"

namespace paxledger::zeromq {

ReaderMemory::Share::~Share() {
  hold(nullptr);
  --memory_->readers_;
}

void ReaderMemory::Share::hold(std::shared_ptr<const Page> page) {
  if (page && ++memory_->holders_[page.get()] == 1) {
    memory_->sizes_.insert(page->memory_bytes());
    memory_->held_bytes_ += page->memory_bytes();
  }
  if (page_ && --memory_->holders_.at(page_.get()) == 0) {
    memory_->holders_.erase(page_.get());
    memory_->sizes_.erase(memory_->sizes_.find(page_->memory_bytes()));
    memory_->held_bytes_ -= page_->memory_bytes();
  }
  page_ = std::move(page);
}

// Readers that stall one after the other keep the slices that they had. Even so, 500 of them hold
// 50 MiB, and the most connections that a front takes hold 130 MiB.
std::size_t ReaderMemory::slice_bytes() const {
  constexpr std::size_t kAllSlicesBytes = std::size_t{16} << 20;
  constexpr std::size_t kSliceBytesMin = std::size_t{4} << 10;
  constexpr std::size_t kSliceBytesMax = std::size_t{256} << 10;
  return std::clamp(kAllSlicesBytes / std::max<std::size_t>(readers_, 1), kSliceBytesMin,
                    kSliceBytesMax);
}

}  // namespace paxledger::zeromq
