// Bounds what all SUB sockets of a front hold, wherever they are in their topics.
//
// A reader holds two things: the *slice* of output that its socket has not taken, and the page from
// which the next slices come. Slices get smaller as readers get more. A page is shared, and a
// reader must give it up when memory is short. It is then read again when the socket has room.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <set>

namespace paxledger::zeromq {

class Page;

class ReaderMemory {
 public:
  // One reader. It must not outlive the memory.
  class Share {
   public:
    explicit Share(ReaderMemory& memory) : memory_(&memory) { ++memory.readers_; }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share();

    // Replaces its page, which may be null.
    void hold(std::shared_ptr<const Page> page);
    [[nodiscard]] const std::shared_ptr<const Page>& page() const { return page_; }

   private:
    ReaderMemory* memory_;
    std::shared_ptr<const Page> page_;
  };

  [[nodiscard]] std::size_t slice_bytes() const;
  // While this holds, stalled readers give up their pages.
  [[nodiscard]] bool is_tight() const { return load_bytes() >= kTightBytes; }
  // While this holds, no read begins at a new place, and slow readers give up their pages too.
  [[nodiscard]] bool is_full() const { return load_bytes() >= kFullBytes; }

 private:
  static constexpr std::size_t kTightBytes = std::size_t{24} << 20;
  static constexpr std::size_t kFullBytes = std::size_t{64} << 20;

  // Leaves the largest page out, so that one huge message holds up nobody.
  [[nodiscard]] std::size_t load_bytes() const {
    return sizes_.empty() ? 0 : held_bytes_ - *sizes_.rbegin();
  }

  std::size_t readers_ = 0;
  std::map<const Page*, std::size_t> holders_;
  std::multiset<std::size_t> sizes_;  // of those pages
  std::size_t held_bytes_ = 0;
};

}  // namespace paxledger::zeromq
