#include "etcd/client/scan_pages.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::etcd {
namespace {

// etcd holds a page in memory. The limit on keys bounds a page whose values are suddenly larger.
constexpr std::uint64_t kPageBytesGoal = 4 << 20;
constexpr std::uint64_t kFirstPageKeys = 16;
// Walking over this many keys costs etcd about as much as reading a page.
constexpr std::uint64_t kWindowKeysGoal = 2000;
constexpr unsigned kByteValues = 256;

unsigned byte_at(std::string_view key, std::size_t index) {
  return index < key.size() ? static_cast<std::uint8_t>(key[index]) : 0;
}

// An empty end stands for no bound.
std::string earlier_end(const std::string& left, const std::string& right) {
  return left.empty() || (!right.empty() && right < left) ? right : left;
}

}  // namespace

ScanPages::ScanPages(const kv::KeyRange& keys, std::uint64_t first_limit)
    : window_(keys),
      end_(keys.to),
      limit_(first_limit == 0 ? kFirstPageKeys : std::min(first_limit, kKeysMax)) {}

void ScanPages::add(std::string_view key, std::size_t value_bytes) {
  if (page_.keys == 0) page_.first_key = key;
  ++page_.keys;
  ++window_keys_;
  page_.bytes += key.size() + value_bytes;
  window_.from = key;
  window_.from += '\0';
}

bool ScanPages::turn(bool has_more, std::uint64_t count) {
  const Page page = std::exchange(page_, {});
  if (page.keys > 0) {
    const std::uint64_t fitting = page.keys * kPageBytesGoal / (page.bytes + 1);
    const std::uint64_t highest = std::min(std::max(limit_, 4 * page.keys), kKeysMax);
    limit_ = std::clamp<std::uint64_t>(fitting, 1, highest);
  }
  if (has_more) {
    if (page.keys > 0 && count > page.keys + kWindowKeysGoal) narrow_window(page.first_key);
    return true;
  }
  if (window_.to == end_) return false;
  open_next_window();
  return true;
}

// The next pages probably span as many values of the first differing byte as this one did.
void ScanPages::narrow_window(std::string_view first_key) {
  const std::string_view next_key = window_.from;
  const auto differing = std::ranges::mismatch(first_key, next_key).in1;
  depth_ = std::min(static_cast<std::size_t>(differing - first_key.begin()), next_key.size() - 1);
  stride_ = 2 * (byte_at(next_key, depth_) - byte_at(first_key, depth_)) + 1;
  window_.to = earlier_end(guess_end(), window_.to);
  window_keys_ = 0;
}

void ScanPages::open_next_window() {
  window_.from = window_.to;
  if (window_.from.size() != depth_ + 1) {
    // No key with the window's prefix is left. The next prefix may have as many.
    depth_ = window_.from.size() - 1;
    stride_ = 1;
  } else if (window_keys_ == 0) {
    stride_ = kByteValues;
  } else if (window_keys_ < kWindowKeysGoal / 2) {
    stride_ = std::min(2 * stride_, kByteValues);
  }
  window_.to = earlier_end(guess_end(), end_);
  window_keys_ = 0;
}

std::string ScanPages::guess_end() const {
  invariant(depth_ < window_.from.size(), "a window's end differs within its start");
  const std::string prefix = window_.from.substr(0, depth_);
  const unsigned last = byte_at(window_.from, depth_) + stride_;
  return last < kByteValues ? prefix + static_cast<char>(last) : kv::KeyRange::of_prefix(prefix).to;
}

}  // namespace paxledger::etcd
