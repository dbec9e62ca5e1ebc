// The pages of one state, kept until the caller reads them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "wire/client_messages.hpp"

namespace paxledger::client {

struct Page {
  std::vector<kv::ScanItem> items;
  SharedBytes proof;  // an encoded kv::Proof of the items, with Query::keep_proofs
};

// A queue of pages. The first ones stay in memory, the others go to a file without a name in
// $TMPDIR, or in /var/tmp. Once that cannot be written, the rest stays in memory too. Not
// thread-safe.
class Spool {
 public:
  explicit Spool(std::size_t memory_bytes = std::size_t{16} << 20) : room_(memory_bytes) {}
  Spool(const Spool&) = delete;
  Spool& operator=(const Spool&) = delete;
  ~Spool();

  [[nodiscard]] Result<void> push(Page page);
  // Precondition: !empty(). Errors: io.
  [[nodiscard]] Result<Page> pop();
  [[nodiscard]] bool empty() const {
    return in_memory_.empty() && sizes_in_file_.empty() && after_file_.empty();
  }

 private:
  std::size_t room_;
  std::deque<Page> in_memory_;
  int file_ = -1;
  std::deque<std::size_t> sizes_in_file_;
  std::uint64_t read_offset_ = 0;
  bool is_unwritable_ = false;
  std::deque<Page> after_file_;
};

}  // namespace paxledger::client
