// Makes a file of etcd/store/bolt.hpp, with its digest. Rows wait in a temporary file, and
// take 32 bytes of memory each.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "base/os/scratch_file.hpp"
#include "base/result.hpp"
#include "etcd/store/bolt.hpp"

namespace paxledger::etcd {

// The writer's functions wait for the disk. Errors: io.
class BoltWriter {
 public:
  BoltWriter();
  BoltWriter(const BoltWriter&) = delete;
  BoltWriter& operator=(const BoltWriter&) = delete;

  void add_bucket(const std::string& name) { buckets_[name]; }
  // Precondition: keys rise with `order`, and for an equal one from call to call.
  void add(const std::string& bucket, std::string_view key, std::string_view value,
           std::uint64_t order = 0);
  // Returns the first error of all calls so far.
  [[nodiscard]] const Result<void>& status() const { return status_; }

  // Lays out the pages. Call it after the last row. bolt::kRemarkAt explains the remark.
  void finish(std::string_view remark);
  // Returns how many bytes next() has yet to give. The digest does not count.
  [[nodiscard]] std::uint64_t bytes_left() const { return bytes_left_; }
  // Returns the next pages. Precondition: there are bytes left.
  [[nodiscard]] Result<std::string> next();
  // Call this after the last page.
  [[nodiscard]] Digest digest() { return digest_.finish(); }

 private:
  struct Row {
    std::uint64_t at = 0;  // of its key and value in the temporary file
    std::uint32_t key_bytes = 0;
    std::uint32_t value_bytes = 0;
    std::uint64_t order = 0;
    std::uint64_t child = 0;  // a page, if it belongs to a branch
  };
  struct Page {
    std::uint64_t id = 0;
    std::uint32_t length = 0;  // in pages
    bool has_buckets = false;
    std::vector<Row> rows;
  };

  Row store(std::string_view key, std::string_view value);
  void flush();
  // Adds the pages of a tree, and returns its root.
  std::uint64_t plan_tree(std::deque<Row> rows, bool has_buckets);
  Result<void> append_page(std::string& out, const Page& page) const;

  os::ScratchFile file_;
  Result<void> status_;
  std::string unwritten_;
  std::uint64_t stored_bytes_ = 0;
  std::map<std::string, std::deque<Row>> buckets_;

  std::string metas_;
  std::deque<Page> pages_;
  std::uint64_t page_count_ = 2;
  std::uint64_t bytes_left_ = 0;
  bolt::FileDigest digest_;
};

}  // namespace paxledger::etcd
