// The pages of one state, kept until the caller reads them.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/os/scratch_file.hpp"
#include "base/result.hpp"
#include "network/wire/client/client_messages.hpp"

namespace paxledger::client {

struct Page {
  std::vector<kv::ScanItem> items;
  SharedBytes proof;  // an encoded kv::Proof of the items, with Query::keep_proofs
};

// A queue of pages. The first ones stay in memory, the others go to a file without a name in
// $TMPDIR, or in /var/tmp. Once that cannot be written, the rest stays in memory too. Thread-safe.
class Spool {
 public:
  explicit Spool(std::size_t memory_bytes = std::size_t{16} << 20) : room_(memory_bytes) {}
  Spool(const Spool&) = delete;
  Spool& operator=(const Spool&) = delete;

  [[nodiscard]] Result<void> push(Page page);
  // More pages will come, until finish(). Its error follows the last page.
  void keep_open();
  void finish(Result<void> end = {});

  // Waits for the next page, or for the end. A thread of the client would wait for itself, so it
  // must ask is_ready() first.
  [[nodiscard]] bool empty() const;
  // Precondition: !empty(). Errors: io, that of finish().
  [[nodiscard]] Result<Page> pop();
  // Pops all pages, and visits their items.
  [[nodiscard]] Result<void> drain(const std::function<void(const kv::ScanItem&)>& visit);

  // Whether empty() would not wait; or with `until_finished`, whether it never will.
  [[nodiscard]] bool is_ready(bool until_finished = false) const;
  // Calls `ready` once that holds, on any thread.
  void when_ready(bool until_finished, std::function<void()> ready);

 private:
  [[nodiscard]] bool has_pages() const {
    return !in_memory_.empty() || !sizes_in_file_.empty() || !after_file_.empty();
  }
  void store(Page page);
  void notify(std::unique_lock<std::mutex> lock);

  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;
  bool is_open_ = false;
  Result<void> end_;
  std::vector<std::pair<bool, std::function<void()>>> waiting_;
  std::size_t room_;
  std::deque<Page> in_memory_;
  os::ScratchFile file_;
  std::deque<std::size_t> sizes_in_file_;
  std::uint64_t read_offset_ = 0;
  bool is_unwritable_ = false;
  std::deque<Page> after_file_;
};

}  // namespace paxledger::client
