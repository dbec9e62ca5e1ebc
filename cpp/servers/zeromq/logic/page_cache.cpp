#include "servers/zeromq/logic/page_cache.hpp"

namespace paxledger::zeromq {

void PageCache::add(const std::shared_ptr<const Page>& page) {
  by_age_.push_back(by_end_.emplace(page->through, page));
  bytes_ += page->memory_bytes();
  while (bytes_ > bytes_max_ && by_age_.size() > 1) {
    bytes_ -= by_age_.front()->second->memory_bytes();
    by_end_.erase(by_age_.front());
    by_age_.pop_front();
  }
}

// Pages overlap if their readers began at different places. Missing one only costs another read, so
// the search ends after a few.
std::shared_ptr<const Page> PageCache::find(Revision place) const {
  constexpr int kCandidatesMax = 16;
  auto candidate = by_end_.upper_bound(place);
  for (int i = 0; i < kCandidatesMax && candidate != by_end_.end(); ++i, ++candidate) {
    if (candidate->second->after <= place) return candidate->second;
  }
  return nullptr;
}

void PageCache::clear() {
  by_age_.clear();
  by_end_.clear();
  bytes_ = 0;
}

}  // namespace paxledger::zeromq
