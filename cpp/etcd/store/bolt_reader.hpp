// Reads a file of etcd/store/bolt.hpp that nobody has checked.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace paxledger::etcd {

// Returns an error with the code `unverified`.
[[nodiscard]] Error invalid_snapshot(const std::string& problem);

// Errors of all functions: unverified, those of the file.
//
// Invariant: it visits each byte of the file at most once, so its work is bounded by that size.
class BoltReader {
 public:
  struct File {
    std::uint64_t size = 0;
    // Gives exactly these bytes, on any thread.
    std::function<Result<std::string>(std::uint64_t offset, std::size_t size)> read;
  };
  struct Row {
    std::string_view key;
    std::string_view value;
    std::uint64_t value_at = 0;  // in the file
  };
  using Visitor = std::function<Result<void>(const Row&)>;

  // Returns whether a file with these first bytes is a bbolt file.
  [[nodiscard]] static bool is_bolt(std::string_view start);
  [[nodiscard]] static Result<BoltReader> open(File file);

  [[nodiscard]] bool has_digest() const;
  // Reads the whole file, if it has a digest. Another thread may run visit() meanwhile.
  [[nodiscard]] Result<void> check_digest() const;
  // Fails if a transaction has changed the file since open().
  [[nodiscard]] Result<void> check_unchanged() const;
  [[nodiscard]] const std::string& remark() const { return meta_.remark; }
  [[nodiscard]] const File& file() const { return file_; }

  [[nodiscard]] bool has_bucket(const std::string& name) const { return buckets_.contains(name); }
  // Visits the rows in the order of their keys. Call it once per bucket. A missing one has no rows.
  [[nodiscard]] Result<void> visit(const std::string& bucket, const Visitor& visit);

 private:
  struct Meta {
    std::uint32_t page_bytes = 0;
    std::uint64_t root = 0;
    std::uint64_t pages = 0;
    std::uint64_t transaction = 0;
    std::string remark;
  };

  [[nodiscard]] Result<Meta> read_meta(std::uint64_t offset) const;
  [[nodiscard]] Result<Meta> newest_meta() const;
  Result<void> visit_tree(std::uint64_t id, int depth, const Visitor& visit);
  Result<void> visit_page(std::string_view page, std::uint64_t at, int depth, const Visitor& visit);

  File file_;
  Meta meta_;
  std::map<std::string, std::pair<std::uint64_t, std::size_t>> buckets_;  // where their values are
  std::vector<bool> is_visited_;                                          // by page
  std::string last_key_;
};

}  // namespace paxledger::etcd
