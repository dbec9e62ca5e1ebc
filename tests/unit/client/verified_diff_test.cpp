// Verified reads of the past when some of three nodes refuse to sign.
#include "client/history/verified_diff.hpp"

#include <gmock/gmock.h>

#include "client/transport/request.hpp"
#include "core/ledger/block.hpp"
#include "core/ledger/merkle.hpp"
#include "core/ledger/sha256.hpp"
#include "fake_node.hpp"

namespace paxledger::client {
namespace {

class VerifiedPast : public testing::Test {
 protected:
  static Digest secret(NodeId node) { return ledger::sha256({std::to_string(node.value())}); }
  static ClusterId cluster() { return ledger::cluster_id("test"); }

  static std::string proof_for(const wire::ProveRequest& request) {
    kv::Tree tree;
    tree.write("key", "value", Revision(1));
    ledger::SignedCheckpoint record{
        {cluster(), Height(1), ledger::merkle_leaf("block"), tree.digest()}, {}};
    for (const NodeId node : {NodeId(1), NodeId(2)})
      record.signatures.push_back(ledger::sign(record.checkpoint, node, secret(node)));
    const kv::KeyRange range{std::string(request.from.view()), std::string(request.to.view())};
    kv::Proof proof{ledger::to_note(record), range, {}, {}};
    proof.tree = kv::prove_range(tree, range);
    return kv::encode_proof(proof);
  }

  // The node knows the present state. Of the past, it signs an empty answer, or fails with `code`.
  static FakeNode::Behaviour voter(NodeId node, ErrorCode code) {
    return [node, code](const wire::ClientRequest& request) {
      wire::ValueReply reply{.id = wire::id_of(request)};
      if (const auto* prove = std::get_if<wire::ProveRequest>(&request)) {
        reply.value = SharedBytes(proof_for(*prove));
        return reply;
      }
      const kv::DiffQuery& query = std::get<wire::DiffRequest>(request).query;
      if (query.limit > 0 && code != ErrorCode::ok) {
        reply.code = code;
        reply.message = "its words";
        return reply;
      }
      kv::DiffPage page{Revision(1), Revision(1), {}, {}};
      if (query.signs) {
        const Digest digest = kv::AnswerDigest(query, page.since, page.until).digest();
        const std::string text = ledger::answer_text(cluster(), digest);
        page.body = SharedBytes(ledger::sign_text(text, node, secret(node)));
      }
      reply.value = SharedBytes(kv::encode_diff_page(page));
      return reply;
    };
  }

  static Result<VerifiedDiff> ask(ErrorCode first, ErrorCode second, ErrorCode third) {
    const FakeNode one(voter(NodeId(1), first));
    const FakeNode two(voter(NodeId(2), second));
    const FakeNode three(voter(NodeId(3), third));
    ledger::ClusterKeys keys{cluster(), {}};
    for (const NodeId node : {NodeId(1), NodeId(2), NodeId(3)})
      keys.keys[node] = ledger::public_key_of(secret(node));
    const std::unique_ptr<Client> db =
        *Client::connect({.endpoints = {one.endpoint(), two.endpoint(), three.endpoint()},
                          .deadline = std::chrono::minutes(1)});
    const auto verifier = std::make_shared<Verifier>(*db, keys);
    auto result = await<Result<VerifiedDiff>>(
        [&](const auto& done) { verify_diff(verifier, {}, {}, {}, done); });
    db->close();
    return result;
  }
};

TEST_F(VerifiedPast, NeedsNoSignatureOfANodeWithAHole) {
  const auto result = ask(ErrorCode::ok, ErrorCode::ok, ErrorCode::repairing);
  ASSERT_TRUE(result.ok()) << result.error().message;
  EXPECT_THAT(result->signers, testing::ElementsAre(NodeId(1), NodeId(2)));
  EXPECT_TRUE(result->dissent.empty());
}

TEST_F(VerifiedPast, IsPrunedOnlyIfNoMajorityCanAnswerLater) {
  for (const auto& [third, expected] : {std::pair(ErrorCode::repairing, ErrorCode::repairing),
                                        std::pair(ErrorCode::timeout, ErrorCode::no_quorum),
                                        std::pair(ErrorCode::pruned, ErrorCode::pruned)}) {
    const auto result = ask(ErrorCode::ok, ErrorCode::pruned, third);
    ASSERT_FALSE(result.ok());
    EXPECT_EQ(result.error().code, expected) << result.error().message;
  }
}

}  // namespace
}  // namespace paxledger::client
