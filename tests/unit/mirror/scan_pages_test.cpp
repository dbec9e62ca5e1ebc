#include "etcd/client/scan_pages.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <random>
#include <string>
#include <vector>

namespace paxledger::etcd {
namespace {

using Keys = std::vector<std::string>;

// What a scan has taken from an etcd that walks over the whole range of each request.
struct Cost {
  Keys found;
  std::uint64_t walked = 0;
  std::uint64_t requests = 0;
  std::uint64_t page_keys_max = 0;
};

Cost scan(const Keys& keys, const kv::KeyRange& range, std::size_t value_bytes) {
  Cost cost;
  ScanPages pages(range);
  for (bool has_next = true; has_next;) {
    const auto& [from, to] = pages.range();
    const auto first = std::ranges::lower_bound(keys, from);
    const auto end = to.empty() ? keys.end() : std::max(first, std::ranges::lower_bound(keys, to));
    const auto count = static_cast<std::uint64_t>(end - first);
    const std::uint64_t given = std::min(count, pages.limit());
    std::for_each_n(first, given, [&](const std::string& key) {
      cost.found.push_back(key);
      pages.add(key, value_bytes);
    });
    cost.walked += count;
    ++cost.requests;
    cost.page_keys_max = std::max(cost.page_keys_max, given);
    has_next = pages.turn(given < count, count);
  }
  return cost;
}

Keys keys_of(std::size_t count, const std::function<std::string(std::size_t)>& name) {
  Keys keys;
  for (std::size_t index = 0; index < count; ++index) keys.push_back(name(index));
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

std::string random_text(std::mt19937& random, std::string_view letters, std::size_t size) {
  std::string text;
  while (text.size() < size) {
    text += letters.empty() ? static_cast<char>(random()) : letters[random() % letters.size()];
  }
  return text;
}

// With a request for the whole rest, each key would be walked 50 times, and 1,000 times if large.
TEST(ScanPages, WalksOverEachKeyOnlyAFewTimes) {
  constexpr std::size_t kCount = 100'000;
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): a test must repeat
  const auto object = [&random](std::size_t index) {
    return std::string(index % 3 == 0 ? "/registry/events/team-" : "/registry/pods/team-") +
           std::to_string(random() % 40) + "/web-" + random_text(random, "2456bcdfxz", 8);
  };
  const std::vector<Keys> shapes{
      keys_of(kCount, [](std::size_t index) { return "key-" + std::to_string(index); }),
      keys_of(kCount, [&random](std::size_t /*index*/) { return random_text(random, "", 8); }),
      keys_of(kCount, object)};
  for (const Keys& keys : shapes) {
    const Cost small = scan(keys, {}, 100);
    EXPECT_TRUE(small.found == keys);
    EXPECT_LE(small.walked, 10 * keys.size()) << keys.front();
    EXPECT_LE(small.requests, keys.size() / 250) << keys.front();
    EXPECT_EQ(small.page_keys_max, 1000U);

    const Cost large = scan(keys, {}, 80'000);
    EXPECT_LE(large.walked, 60 * keys.size()) << keys.front();
    EXPECT_LE(large.page_keys_max * 80'000, 4U << 20);
  }
}

TEST(ScanPages, GivesEachKeyOfARangeOnceWhateverItsBytes) {
  const std::string letters("\x00\x01\xfe\xff", 4);
  std::mt19937 random(2);  // NOLINT(bugprone-random-generator-seed): a test must repeat
  const auto text = [&](std::size_t size) { return random_text(random, letters, size); };
  const Keys keys = keys_of(40'000, [&](std::size_t /*index*/) { return text(1 + random() % 14); });
  for (int round = 0; round < 20; ++round) {
    const kv::KeyRange range{text(random() % 3), text(random() % 4)};
    Keys wanted;
    std::ranges::copy_if(keys, std::back_inserter(wanted),
                         [&range](const std::string& key) { return range.contains(key); });
    EXPECT_TRUE(scan(keys, range, round % 4 == 0 ? 3 << 20 : 10).found == wanted) << round;
  }
}

}  // namespace
}  // namespace paxledger::etcd
