#include "core/ledger/signed_note.hpp"

#include <gtest/gtest.h>

#include "base/prng.hpp"
#include "core/ledger/history_tree.hpp"
#include "core/ledger/merkle.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::ledger {
namespace {

class SignedNote : public ::testing::Test {
 protected:
  SignedNote() {
    for (const std::uint32_t node : {1U, 2U, 3U}) keys.keys[NodeId(node)] = by(node).public_key;
  }
  [[nodiscard]] Signature by(std::uint32_t node) const {
    return sign(checkpoint, NodeId(node), sha256({std::to_string(node)}));
  }

  const Checkpoint checkpoint{ClusterId(0xab), Height(12), sha256({"chain"}), sha256({"state"})};
  ClusterKeys keys{checkpoint.cluster, {}};
};

TEST_F(SignedNote, NeedsAMajorityOfTheKnownKeys) {
  EXPECT_EQ(*verify_note(to_note({checkpoint, {by(1), by(4), by(3)}}), keys), checkpoint);
  EXPECT_FALSE(verify_note(to_note({checkpoint, {by(1), by(4)}}), keys));
  EXPECT_FALSE(verify_note(to_note({checkpoint, {by(1), by(1)}}), keys));
}

TEST_F(SignedNote, IgnoresSixteenLargeSignaturesOfWitnesses) {
  std::string note = to_note({checkpoint, {by(1), by(2)}});
  for (int i = 0; i < 16; ++i) {
    note += "— node-" + std::to_string(i) + ".example " + std::string(6668, 'A') + "\n";
  }
  EXPECT_EQ(*verify_note(note, keys), checkpoint);
  EXPECT_EQ(count_node_signatures(note), 2U);
  EXPECT_FALSE(verify_note(note + "— large " + std::string(30'000, 'A') + "\n", keys));
}

TEST_F(SignedNote, CannotDemandThousandsOfVerifications) {
  EXPECT_TRUE(parse_note(to_note({checkpoint, std::vector(256, by(1))})));
  EXPECT_FALSE(parse_note(to_note({checkpoint, std::vector(257, by(1))})));
}

TEST_F(SignedNote, IsRefusedWithAnyByteChangedOrCutOff) {
  const std::string note = to_note({checkpoint, {by(1), by(2)}});
  for (std::size_t i = 0; i < note.size(); ++i) {
    std::string changed = note;
    changed[i] ^= 1;
    EXPECT_FALSE(verify_note(changed, keys)) << i;
    EXPECT_FALSE(verify_note(note.substr(0, i), keys)) << i;
  }
}

TEST_F(SignedNote, KeysSurviveTheirTextUnlessOneIsRepeated) {
  EXPECT_EQ(*parse_cluster_keys(to_text(keys)), keys);
  keys.keys[NodeId(4)] = by(1).public_key;
  EXPECT_FALSE(parse_cluster_keys(to_text(keys)));
}

TEST_F(SignedNote, TheLogNamesEachSignerOnce) {
  const SignedCheckpoint record{checkpoint, {by(1), by(3)}};
  EXPECT_EQ(*decode_checkpoint(encode_checkpoint(record)), record);
  EXPECT_FALSE(decode_checkpoint(encode_checkpoint({checkpoint, {by(1), by(1)}})));
  EXPECT_FALSE(decode_checkpoint(encode_checkpoint({checkpoint, {}})));
}

TEST(HistoryTree, ProvesFromSummariesWhatRfc6962ProvesFromAllLeaves) {
  for (const std::uint32_t distance : {1U, 3U, 17U, 60U}) {
    Prng prng(Seed{distance});
    HistoryTree tree;
    std::vector<Digest> leaves;
    std::map<Height, std::string> summaries;
    const auto find = [&](Height height) {
      const auto& [at, bytes] = *summaries.lower_bound(height);
      return HistorySummary{at, bytes};
    };
    while (summaries.size() < 40) {
      const Digest block = sha256({std::to_string(leaves.size())});
      tree.append(block);
      leaves.push_back(merkle_leaf(block.view()));
      if (!prng.chance(1, distance)) continue;
      const Height height(leaves.size());
      summaries[height] = tree.checkpoint();
      if (prng.chance(1, 2)) tree = HistoryTree(find(height));
      ASSERT_EQ(tree.root(), merkle_root(leaves));
      for (const auto& [older, summary] : summaries) {
        std::string expected;
        for (const Digest& hash : consistency_proof(leaves, older.value())) expected += hash.view();
        ASSERT_EQ(HistoryTree::prove(older, height, find), expected);
      }
    }
  }
}

}  // namespace
}  // namespace paxledger::ledger
