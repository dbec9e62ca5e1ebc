#include "core/kv/tree/tree.hpp"

#include <gtest/gtest.h>

#include <map>

#include "base/prng.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/tree/proof.hpp"

namespace paxledger::kv {
namespace {

using PlainMap = std::map<std::string, std::string>;
using Pairs = std::vector<std::pair<std::string, std::string>>;

// Few and extreme bytes, so that keys repeat and are prefixes of one another.
std::string draw_key(Prng& prng) {
  std::string key(prng.below(5), '\0');
  for (char& byte : key) byte = "\x00\x01\x61\x80\xff"[prng.below(5)];
  return key;
}

void change_both(Tree& tree, PlainMap& map, Prng& prng) {
  const std::string key = draw_key(prng);
  if (prng.chance(1, 3)) {
    tree.remove(key);
    map.erase(key);
  } else {
    map[key] = std::to_string(prng.next()) + std::string(prng.chance(1, 9) ? 600 : 0, 'v');
    tree.put({key, map[key]});
  }
}

Pairs pairs_in(const PlainMap& map, const KeyRange& range) {
  Pairs pairs(map.begin(), map.end());
  std::erase_if(pairs, [&](const auto& pair) { return !range.contains(pair.first); });
  return pairs;
}

Pairs pairs_of(const std::vector<Entry>& entries) {
  Pairs pairs;
  for (const Entry& entry : entries) pairs.emplace_back(entry.key, entry.value);
  return pairs;
}

KeyRange draw_range(Prng& prng) {
  if (prng.chance(1, 3)) return KeyRange::of_key(draw_key(prng));
  if (prng.chance(1, 2)) return KeyRange::of_prefix(draw_key(prng));
  return {draw_key(prng), draw_key(prng)};
}

// Nothing if the tree does not match its digest.
std::optional<Pairs> checked_pairs(const Tree& tree) {
  Pairs pairs;
  Tree::CheckingCursor cursor(tree);
  while (const auto entry = cursor.next()) pairs.emplace_back(entry->key, entry->value);
  return cursor.is_intact() ? std::optional(pairs) : std::nullopt;
}

TEST(Tree, AndItsCopiesBehaveAsPlainMaps) {
  Prng prng(Seed{1});
  std::vector<std::pair<Tree, PlainMap>> copies(6);
  for (int step = 0; step < 20'000; ++step) {
    auto& [tree, map] = copies[prng.below(copies.size())];
    change_both(tree, map, prng);
    const std::string key = draw_key(prng);
    ASSERT_EQ(tree.find(key).has_value(), map.contains(key));
    if (!prng.chance(1, 20)) continue;

    std::vector<Entry> entries;
    for (auto cursor = tree.seek(key); const auto entry = cursor.next();) entries.push_back(*entry);
    ASSERT_EQ(pairs_of(entries), pairs_in(map, {key, ""}));
    Tree fresh;
    for (const auto& [each, value] : map) fresh.put({each, value});
    ASSERT_EQ(tree.size(), map.size());
    ASSERT_EQ(tree.encoded_bytes(), fresh.encoded_bytes());
    ASSERT_EQ(tree.digest(), fresh.digest());
    ASSERT_EQ(checked_pairs(tree), pairs_in(map, {}));
    const auto copy = copies[prng.below(copies.size())];
    std::exchange(copies[prng.below(copies.size())], copy).first.clear([] {});
  }
}

TEST(Tree, FreesOnlyItsOwnNodesAndPausesMeanwhile) {
  Tree tree;
  for (int i = 0; i < 10'000; ++i) tree.put({std::to_string(i), "v"});
  int pauses = 0;
  Tree(tree).clear([&pauses] { ++pauses; });
  EXPECT_EQ(pauses, 0);
  tree.clear([&pauses] { ++pauses; });
  EXPECT_GE(pauses, 10);
  EXPECT_EQ(tree.size(), 0U);
}

TEST(Tree, ACheckingCursorGivesUpWhatItHasPassed) {
  Tree tree;
  for (const char* key : {"a", "b", "c"}) tree.put({key, "old"});
  static_cast<void>(tree.digest());
  const NodePointer first = tree.root()->child(0);
  Tree::CheckingCursor cursor(tree);
  for (const char* key : {"a", "b", "c"}) tree.put({key, "new"});
  EXPECT_EQ(cursor.next(), (Entry{"a", "old"}));
  EXPECT_TRUE(first->is_shared());
  EXPECT_EQ(cursor.next(), (Entry{"b", "old"}));
  EXPECT_FALSE(first->is_shared());
}

TEST(Tree, ACheckingCursorFindsAFlippedBitInAnyOfManyLargeValues) {
  Tree tree;
  for (int i = 0; i < 100; ++i)
    tree.put({std::to_string(i), std::string(i % 3 == 0 ? 9 : 600, 'v')});
  static_cast<void>(tree.digest());
  for (int i = 0; i < 100; ++i) {
    char& byte = const_cast<char&>(tree.find(std::to_string(i))->value[0]);
    byte ^= 1;
    EXPECT_FALSE(checked_pairs(tree)) << i;
    byte ^= 1;
  }
  EXPECT_TRUE(checked_pairs(tree));
}

TEST(Tree, CountsTheVersionsOfAKeySinceItWasCreated) {
  Tree tree;
  EXPECT_FALSE(tree.write("k", "a", Revision(3)).first.get());
  EXPECT_TRUE(tree.write("k", "b", Revision(7)).first.get());
  EXPECT_EQ(tree.find("k"), (Entry{"k", "b", Revision(3), Revision(7), 2}));
  tree.remove("k");
  tree.write("k", "c", Revision(9));
  EXPECT_EQ(tree.find("k"), (Entry{"k", "c", Revision(9), Revision(9), 1}));
}

TEST(Tree, FindsABitThatFlippedInMemory) {
  for (const std::size_t size : {1U, 1000U}) {
    Tree tree;
    for (int i = 0; i < 200; ++i) tree.put({std::to_string(i), std::string(size, 'v')});
    static_cast<void>(tree.digest());
    for (auto cursor = tree.seek({}); const auto entry = cursor.next();) {
      for (const bool is_intact : {false, true}) {
        *const_cast<char*>(entry->value.data()) ^= 1;
        ASSERT_EQ(checked_pairs(tree).has_value(), is_intact);
      }
    }
  }
}

TEST(Tree, ProvesTheDeepestPossibleKeyWithinOneReply) {
  const std::string deepest(kKeyBytesMax, '\0');
  Tree tree;
  tree.put({deepest, "v"});
  for (std::size_t size = kKeyBytesMax; size-- > 0;) {
    const std::string prefix(size, '\0');
    for (int bit = 0; bit < 8; ++bit) tree.put({prefix + static_cast<char>(1 << bit), ""});
    tree.put({prefix, ""});
  }
  const Digest digest = tree.digest();
  const std::string proof = prove_range(tree, KeyRange::of_key(deepest));
  EXPECT_LT(proof.size(), 1'400'000U);
  EXPECT_EQ(verify_range(proof, digest, KeyRange::of_key(deepest))->size(), 1U);
}

TEST(RangeProof, GivesAllEntriesOfARangeOrIsRefused) {
  Prng prng(Seed{2});
  Tree tree;
  PlainMap map;
  for (int step = 0; step < 6000; ++step) {
    if (step % 100 == 0) std::tie(tree, map) = std::pair<Tree, PlainMap>();
    change_both(tree, map, prng);
    const Digest digest = tree.digest();
    const KeyRange range = first_page(tree, draw_range(prng), prng.below(2000));
    std::string proof = prove_range(tree, range);
    ASSERT_EQ(pairs_of(*verify_range(proof, digest, range)), pairs_in(map, range));

    const KeyRange other = draw_range(prng);
    if (const auto entries = verify_range(proof, digest, other)) {
      ASSERT_EQ(pairs_of(*entries), pairs_in(map, other));
    }
    if (proof.empty()) continue;
    ASSERT_FALSE(verify_range(proof.substr(0, prng.below(proof.size())), digest, range));
    proof[prng.below(proof.size())] ^= static_cast<char>(1 << prng.below(8));
    ASSERT_FALSE(verify_range(proof, digest, range));
  }
}

TEST(RangeProof, ShowsNoKeyOutsideAPrefixThatHasKeys) {
  Tree tree;
  for (const char* key : {"a.secret", "a/m", "a/n", "a0secret", "secret"}) tree.put({key, "v"});
  static_cast<void>(tree.digest());
  for (const KeyRange& range : {KeyRange::of_prefix("a/"), KeyRange::of_key("a/"),
                                KeyRange::of_key("a/\xff"), KeyRange{"a/z", "a0"}}) {
    EXPECT_EQ(prove_range(tree, range).find("secret"), std::string::npos) << range.from;
  }
}

}  // namespace
}  // namespace paxledger::kv
