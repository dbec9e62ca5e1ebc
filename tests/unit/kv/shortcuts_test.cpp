// Deep trees: shortcuts change no result, and bound the steps.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <span>

#include "base/prng.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/kv/tree/tree.hpp"
#include "core/ledger/sha256.hpp"
#include "unit/kv/deep_keys.hpp"

namespace paxledger::kv {
namespace {

using Model = std::map<std::string, std::string>;

// The digest by its definition. Precondition: the entries are sorted, and there is one.
Digest defined_digest(std::span<const Entry> entries) {  // NOLINT(misc-no-recursion)
  const Entry& first = entries.front();
  if (entries.size() == 1) return leaf_digest(first, ledger::sha256({first.value}));
  const auto position = static_cast<std::uint16_t>(first_difference(first.key, entries.back().key));
  const auto right = std::ranges::partition_point(
      entries, [position](const Entry& entry) { return bit_of(entry.key, position) == 0; });
  return inner_digest(position, defined_digest({entries.begin(), right}),
                      defined_digest({right, entries.end()}));
}

Digest defined_digest(const Model& model) {
  std::vector<Entry> entries;
  for (const auto& [key, value] : model) entries.push_back({key, value});
  return entries.empty() ? Digest() : defined_digest(entries);
}

// On or beside a path to the left, a path to the right, or a branch of these.
std::string draw_deep_key(Prng& prng) {
  const char filler = prng.chance(1, 2) ? '\0' : '\xff';
  std::string key(prng.below(50), filler);
  if (key.size() > 20 && prng.chance(1, 3)) key[prng.chance(1, 9) ? prng.below(20) : 20] = 'b';
  if (prng.chance(8, 9)) key += static_cast<char>(filler ^ (1 << prng.below(8)));
  return key;
}

Tree tree_of(const std::vector<std::string>& keys) {
  Tree tree;
  for (const std::string& key : keys) tree.put({key, "v"});
  return tree;
}

TEST(DeepTree, AndItsCopiesBehaveAsPlainMaps) {
  Prng prng(Seed{3});
  std::vector<std::pair<Tree, Model>> copies(2);
  std::size_t deep_steps = 0;
  for (int step = 0; step < 100'000; ++step) {
    auto& [tree, model] = copies[prng.below(copies.size())];
    const std::string key = draw_deep_key(prng);
    // The trees grow and shrink in turn, so that shortcuts lose their nodes.
    if (prng.chance(step / 20'000 % 2 == 0 ? 1 : 9, 10)) {
      tree.remove(key);
      model.erase(key);
    } else {
      tree.put({key, model[key] = std::to_string(step)});
    }
    const std::string wanted = draw_deep_key(prng);
    const auto found = tree.find(wanted, deep_steps);
    ASSERT_EQ(found ? found->value : "none", model.contains(wanted) ? model[wanted] : "none");
    if (prng.chance(1, 400)) {
      ASSERT_EQ(tree.digest(), defined_digest(model));
    }
    if (prng.chance(1, 400)) copies[0] = copies[1];
  }
  EXPECT_GT(deep_steps, 100'000U) << "the keys must be deep";
}

TEST(DeepTree, PassesAWholePathOnlyOnce) {
  const auto keys = deep_keys("d/", 500);
  const Tree built = tree_of(keys);
  // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): a copy has no shortcuts
  const Tree tree = built;
  std::size_t steps = 0;
  EXPECT_TRUE(tree.find(keys.back(), steps));
  EXPECT_GT(steps, keys.size() - 2 * Shortcuts::kStride);
  for (const std::string& key : keys) {
    // The second differs in a bit that no node tests.
    for (const std::string& wanted : {key, "e" + key.substr(1)}) {
      steps = 0;
      EXPECT_EQ(tree.find(wanted, steps).has_value(), wanted == key);
      ASSERT_LT(steps, 2 * Shortcuts::kStride);
    }
  }
}

TEST(DeepTree, ChangesFewNodesPerWriteInAnyOrder) {
  auto keys = deep_keys("a/", 300);
  std::ranges::copy(deep_keys("b/", 300), std::back_inserter(keys));
  Tree tree = tree_of(keys);
  const Tree copy = tree;
  Prng prng(Seed{4});
  for (const std::string& key : keys) {
    const std::string& other = keys[prng.below(keys.size())];
    tree.remove(other);
    tree.put({other, "v"});
    tree.put({key, "v"});
  }
  const std::uint64_t node_bytes_per_change = (tree.changed_bytes() / keys.size() / 4);
  EXPECT_LT(node_bytes_per_change, Shortcuts::kStride * 64 * 2);
  EXPECT_EQ(tree.digest(), copy.digest());
}

// The keys that a child could have, as docs/spec/proof-format.md defines them.
KeyRange span_of(std::string_view sample, unsigned position, std::size_t side) {
  const unsigned bit = position % kBitsPerKeyByte;
  const std::string prefix(sample.substr(0, position / kBitsPerKeyByte));
  if (bit == 0 && side == 0) return KeyRange::of_key(prefix);
  if (bit == 0) return {prefix + '\0', KeyRange::of_prefix(prefix).to};
  const std::size_t width = 256U >> bit;
  const std::size_t low =
      (static_cast<std::uint8_t>(sample[prefix.size()]) / (2 * width) * 2 + side) * width;
  return {prefix + static_cast<char>(low),
          KeyRange::of_prefix(prefix + static_cast<char>(low + width - 1)).to};
}

// NOLINTNEXTLINE(misc-no-recursion)
void append_defined_proof(std::string& out, const TreeNode* node, const KeyRange& range) {
  const TreeNode* first = node;
  while (!first->is_leaf()) first = first->child(0).get();
  const Entry entry = first->entry();
  if (node->is_leaf()) {
    out += range.contains(entry.key) ? '\0' : '\1';
    if (range.contains(entry.key)) return append_entry(out, entry);
    append_entry_head(out, entry);
    out += ledger::sha256({entry.value}).view();
    return;
  }
  const auto overlaps = [&](std::size_t side) {
    const KeyRange span = span_of(entry.key, node->position(), side);
    return span.ends_after(range.from) && range.ends_after(span.from);
  };
  out += '\2';
  append_le(out, node->position());
  for (const std::size_t side : {0U, 1U}) {
    if (overlaps(side) || (side == 0 && !overlaps(1))) {
      append_defined_proof(out, node->child(side).get(), range);
    } else {
      out += '\3';
      out += node->child(side)->digest().view();
    }
  }
}

TEST(DeepTree, GivesTheProofsThatTheFormatDefines) {
  Prng prng(Seed{5});
  const auto draw = [&prng] {
    std::string key = draw_deep_key(prng);
    return prng.chance(1, 2) ? key : key.substr(key.size() - std::min(key.size(), prng.below(4)));
  };
  Tree tree;
  for (int step = 0; step < 3000; ++step) {
    if (step % 300 == 0) tree = {};
    tree.put({draw(), "v"});
    const Digest digest = tree.digest();
    for (const KeyRange& range :
         {KeyRange::of_key(draw()), KeyRange::of_prefix(draw()), KeyRange{draw(), draw()}}) {
      std::string defined;
      append_defined_proof(defined, tree.root(), range);
      ASSERT_EQ(prove_range(tree, range), defined);
      ASSERT_TRUE(verify_range(defined, digest, range));
    }
  }
}

TEST(DeepTree, DoesNotHashLongKeysAgainForAProof) {
  const Tree tree = tree_of({std::string(128, 'k')});
  EXPECT_TRUE(tree.root()->stores_digest());
}

}  // namespace
}  // namespace paxledger::kv
