// The pages of one topic that were read last, so that its subscribers share each read.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "servers/zeromq/logic/page.hpp"

namespace paxledger::zeromq {

// Invariant: the pages take at most `bytes_max`, unless there is only one.
class PageCache {
 public:
  explicit PageCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  void add(const std::shared_ptr<const Page>& page);
  // Returns a page that continues at this place, or null.
  [[nodiscard]] std::shared_ptr<const Page> find(Revision place) const;
  void clear();

 private:
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::multimap<Revision, std::shared_ptr<const Page>> by_end_;
  std::deque<decltype(by_end_)::iterator> by_age_;
};

}  // namespace paxledger::zeromq
