// Chooses the range and the limit of each request of a scan (docs/decisions/0111).
//
// To count them, etcd walks over all keys of a request's range, whatever the limit. If each page
// asked for the whole rest, a scan would take quadratic time. So the requests cover a window that
// ends a few pages ahead. Its end is a guess from the keys so far: it shares `depth` bytes with the
// next key, and its last byte is higher by `stride`. A wrong guess costs time, and never a key.
//
// Invariants:
//  1. All keys below range().from were added, each once.
//  2. The window ends within the scanned range, and the next one begins at its end.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/kv/key_range.hpp"

namespace paxledger::etcd {

class ScanPages {
 public:
  static constexpr std::uint64_t kKeysMax = 1000;  // of a page

  // The first page is small, unless the caller knows that `first_limit` keys make a usual one.
  explicit ScanPages(const kv::KeyRange& keys, std::uint64_t first_limit = 0);

  // The range and the limit of the next request.
  [[nodiscard]] const kv::KeyRange& range() const { return window_; }
  [[nodiscard]] std::uint64_t limit() const { return limit_; }

  // Notes the next key of the answer.
  void add(std::string_view key, std::size_t value_bytes);
  // Ends the page, with the fields `more` and `count` of the answer. Returns false after the last.
  bool turn(bool has_more, std::uint64_t count);

 private:
  struct Page {
    std::string first_key;
    std::uint64_t keys = 0;
    std::uint64_t bytes = 0;
  };

  void narrow_window(std::string_view first_key);
  void open_next_window();
  // Precondition: the window's start has more than `depth_` bytes.
  [[nodiscard]] std::string guess_end() const;

  kv::KeyRange window_;
  std::string end_;  // of the scanned range; empty if it has none
  std::size_t depth_ = 0;
  unsigned stride_ = 1;
  std::uint64_t window_keys_ = 0;  // the keys that the window has given so far
  std::uint64_t limit_;
  Page page_;
};

}  // namespace paxledger::etcd
