// Verified reads, scans and receipts against a node that lies.
#include "client/proofs/verifier.hpp"

#include <gmock/gmock.h>
#include <unistd.h>

#include <nlohmann/json.hpp>

#include "base/byte_reader.hpp"
#include "client/keys/scan.hpp"
#include "client/proofs/receipt.hpp"
#include "client/proofs/signer_keys.hpp"
#include "client/transport/files.hpp"
#include "client/transport/request.hpp"
#include "core/kv/state_keys.hpp"
#include "core/ledger/block.hpp"
#include "core/ledger/merkle.hpp"
#include "core/ledger/sha256.hpp"
#include "fake_node.hpp"

namespace paxledger::client {
namespace {

using testing::HasSubstr;

Digest secret_of(std::uint32_t node) {
  return ledger::sha256({std::to_string(node)});
}

ledger::ClusterKeys three_keys() {
  ledger::ClusterKeys keys{ledger::cluster_id("test"), {}};
  for (const std::uint32_t node : {1u, 2u, 3u})
    keys.keys[NodeId(node)] = ledger::public_key_of(secret_of(node));
  return keys;
}

// Each letter is a block that writes this key. A page has one entry.
struct History {
  History(const char* letters) {  // NOLINT: implicit
    for (const char letter : std::string_view(letters)) {
      const std::string key(1, letter);
      blocks.push_back(ledger::merkle_leaf(key));
      tree.write(key, "value", Revision(blocks.size()));
    }
    static_cast<void>(tree.digest());  // before another thread gets a copy
  }
  std::string note() const {
    ledger::SignedCheckpoint record{
        {cluster, Height(blocks.size()), ledger::merkle_root(blocks), tree.digest()}, {}};
    for (const std::uint32_t node : signers)
      record.signatures.push_back(ledger::sign(record.checkpoint, NodeId(node), secret_of(node)));
    return ledger::to_note(record);
  }
  kv::Proof prove(const kv::KeyRange& range, Height known = {}) const {
    kv::Proof proof{note(), kv::first_page(tree, range, 1), {}, {}};
    proof.tree = kv::prove_range(tree, proof.range);
    if (known.value() > blocks.size()) return proof;
    for (const Digest& hash : ledger::consistency_proof(blocks, known.value()))
      proof.consistency += hash.view();
    return proof;
  }

  ClusterId cluster = three_keys().cluster;
  std::vector<std::uint32_t> signers{1, 2};
  std::vector<Digest> blocks;
  kv::Tree tree;
};

// The node gives the answers in their order, and repeats the last one.
using Answer = std::variant<History, kv::Proof, ErrorCode>;
FakeNode::Behaviour in_turn(std::vector<Answer> answers) {
  return [answers = std::move(answers),
          next = std::size_t{0}](const wire::ClientRequest& any) mutable {
    const auto& request = std::get<wire::ProveRequest>(any);
    Answer answer = answers[std::min(next++, answers.size() - 1)];
    if (const auto* code = std::get_if<ErrorCode>(&answer))
      return wire::ValueReply{.id = request.id, .code = *code};
    if (const auto* history = std::get_if<History>(&answer)) {
      answer = history->prove({std::string(request.from.view()), std::string(request.to.view())},
                              request.known);
    }
    return wire::ValueReply{.id = request.id,
                            .value = SharedBytes(kv::encode_proof(std::get<kv::Proof>(answer)))};
  };
}

struct Reader {
  explicit Reader(std::vector<Answer> answers) : node(in_turn(std::move(answers))) {}
  Result<Scanned> scan_all() const { return scan(*db, {.verifier = verifier}); }
  // Both calls begin on the I/O thread, so before either has an answer.
  std::pair<Result<Proven>, Result<Proven>> get_once_then_twice() const {
    std::array<std::promise<Result<Proven>>, 2> ends;
    verifier->get("a", {}, [&](const auto&) {
      for (auto& end : ends) verifier->get("a", {}, [&end](auto proven) { end.set_value(proven); });
    });
    std::pair results{ends[0].get_future().get(), ends[1].get_future().get()};
    db->close();
    return results;
  }

  FakeNode node;
  std::unique_ptr<Client> db = *Client::connect({.endpoints = {node.endpoint()},
                                                 .deadline = std::chrono::minutes(1),
                                                 .attempt_timeout = std::chrono::minutes(1)});
  std::shared_ptr<Verifier> verifier = std::make_shared<Verifier>(*db, three_keys());
};

template <class Value>
ErrorCode code_of(const Result<Value>& result) {
  return result ? ErrorCode::ok : result.error().code;
}

TEST(Verifier, RefusesEveryLieAboutAKey) {
  const History truth("abc");
  History minority = truth, strangers = truth, other_cluster = truth;
  minority.signers = {1};
  strangers.signers = {1, 4, 5};
  other_cluster.cluster = ClusterId(2);
  kv::Proof other_state = History("ac").prove(kv::KeyRange::of_key("b"));
  other_state.note = truth.note();
  const std::vector<Answer> answers = {minority,
                                       strangers,
                                       other_cluster,
                                       other_state,
                                       truth.prove(kv::KeyRange::of_key("x")),
                                       truth.prove({"b", "b"}),
                                       truth.prove({"b", "c"}),
                                       kv::Proof{},
                                       ErrorCode::not_found,
                                       ErrorCode::ok,
                                       truth};
  const Reader reader(answers);
  for (std::size_t lie = 0; lie + 1 < answers.size(); ++lie) {
    EXPECT_EQ(code_of(reader.verifier->get("b")), ErrorCode::unverified) << lie;
  }
  EXPECT_EQ(reader.verifier->trust().note, "");
  EXPECT_EQ(outcome_of(reader.verifier->get("b")).value.view(), "value");
  EXPECT_EQ(outcome_of(reader.verifier->get("x")).code, ErrorCode::not_found);
}

TEST(Verifier, RefusesNotFoundInsteadOfTheKeys) {
  const Reader reader({ErrorCode::not_found});
  EXPECT_EQ(code_of(std::make_shared<Verifier>(*reader.db)->get("a")), ErrorCode::unverified);
}

TEST(Verifier, RefusesAnotherHistoryWithBothNotes) {
  History other_state("abc");
  other_state.tree.remove("a");
  for (const History& other : std::vector<History>{"ab", "abx", "abxd", other_state}) {
    const Reader reader({"abc", other, ErrorCode::pruned, "abcd"});
    ASSERT_TRUE(reader.verifier->get("a"));
    const auto refused = reader.verifier->get("a");
    ASSERT_EQ(code_of(refused), ErrorCode::unverified);
    EXPECT_THAT(refused.error().message, HasSubstr(History("abc").note()));
    EXPECT_THAT(refused.error().message, HasSubstr(other.note()));
    const std::string pruned = reader.verifier->get("a").error().message;
    EXPECT_THAT(pruned, HasSubstr("at height 3, is too old"));
    EXPECT_THAT(pruned, HasSubstr("--checkpoint"));
    EXPECT_TRUE(reader.verifier->get("a"));
  }
}

TEST(Verifier, LinksTheCheckpointsOfConcurrentCalls) {
  const auto late = Reader({"a", "abc", "ab", "abc"}).get_once_then_twice();
  EXPECT_TRUE(late.first && late.second);
  const auto forked = Reader({"a", "ab", "axy"}).get_once_then_twice();
  EXPECT_TRUE(forked.first);
  EXPECT_EQ(code_of(forked.second), ErrorCode::unverified);
}

TEST(Verifier, DropsAKeyThatAnotherProcessRemovedFromTheFile) {
  const std::string file = testing::TempDir() + "paxledger-trust-" + std::to_string(::getpid());
  const Reader reader({"a"});
  Trust trust{three_keys(), {}, History("a").note()};
  ASSERT_TRUE(write_trust(file, trust));
  const auto running = std::make_shared<Verifier>(*reader.db, std::nullopt, file);
  EXPECT_TRUE(running->get("a"));
  trust.keys->keys[NodeId(1)] = ledger::public_key_of(secret_of(4));
  ASSERT_TRUE(write_trust(file, trust));
  EXPECT_EQ(code_of(running->get("a")), ErrorCode::unverified);
  EXPECT_EQ(read_trust(file)->keys, trust.keys);
  for (const char* suffix : {"", ".lock"}) std::filesystem::remove(file + suffix);
}

TEST(Verifier, AnOldKeyFileDoesNotUndoARevocation) {
  const std::string file = testing::TempDir() + "paxledger-revoked-" + std::to_string(::getpid());
  History honest("a");
  honest.signers = {2, 3};
  const Reader reader({honest, "ab"});  // then a thief signs as node 1
  auto renewed = three_keys();
  renewed.keys[NodeId(1)] = ledger::public_key_of(secret_of(4));
  EXPECT_TRUE(std::make_shared<Verifier>(*reader.db, renewed, file)->get("a"));
  EXPECT_TRUE(std::make_shared<Verifier>(*reader.db, three_keys(), file)->get("a"));
  EXPECT_EQ(read_trust(file)->keys, renewed);
  EXPECT_EQ(read_trust(file)->checkpoint.height, Height(2));
  EXPECT_EQ(code_of(std::make_shared<Verifier>(*reader.db, std::nullopt, file)->get("a")),
            ErrorCode::unverified);
  for (const char* suffix : {"", ".lock"}) std::filesystem::remove(file + suffix);
}

TEST(Verifier, GivesUpIfTheFileStaysLocked) {
  const std::string file = testing::TempDir() + "paxledger-locked-" + std::to_string(::getpid());
  const Reader reader({"a"});
  const auto held = lock_beside(file, {});
  const auto verifier = std::make_shared<Verifier>(*reader.db, three_keys(), file);
  EXPECT_EQ(code_of(verifier->get("a", {std::chrono::milliseconds(200)})), ErrorCode::timeout);
  std::filesystem::remove(file + ".lock");
}

TEST(Verifier, ALockedFileDelaysOnlyTheCallsThatNeedIt) {
  const std::string file = testing::TempDir() + "paxledger-waits-" + std::to_string(::getpid());
  const Reader reader({"a"});
  const auto verifier = std::make_shared<Verifier>(*reader.db, three_keys(), file);
  const auto begin = [&] {
    return as_future<Result<Proven>>([&](auto done) { verifier->get("a", {}, std::move(done)); });
  };
  const CallOptions brief{std::chrono::milliseconds(200)};
  std::optional held(lock_beside(file, {}));
  auto patient = begin();
  EXPECT_EQ(code_of(verifier->get("a", brief)), ErrorCode::timeout);
  EXPECT_TRUE(reader.verifier->get("a")) << "the I/O thread is free";
  EXPECT_TRUE(verifier->trust().note.empty());
  held.reset();
  EXPECT_TRUE(patient.get());
  EXPECT_EQ(verifier->trust().note, read_trust(file)->note);

  held.emplace(lock_beside(file, {}));
  patient = begin();
  EXPECT_FALSE(verifier->get("a", brief));
  reader.db->close();
  EXPECT_EQ(code_of(patient.get()), ErrorCode::shutting_down);
  for (const char* suffix : {"", ".lock"}) std::filesystem::remove(file + suffix);
}

TEST(Verifier, MayKeepInMemoryWhatItCannotWrite) {
  const std::string file = testing::TempDir() + "paxledger-full-" + std::to_string(::getpid());
  ASSERT_TRUE(write_trust(file, {three_keys(), {}, History("a").note()}));
  std::filesystem::create_directory(file + ".lock");  // which not even root can open for writing
  const Reader reader({"ab", "x", "ab", "axy"});
  const auto verifier = std::make_shared<Verifier>(*reader.db, three_keys(), file);
  EXPECT_EQ(code_of(verifier->get("a")), ErrorCode::io);
  int warnings = 0;
  verifier->tolerate_unwritable_file([&](const Error&) { ++warnings; });
  EXPECT_EQ(code_of(verifier->get("a")), ErrorCode::unverified) << "against the file";
  EXPECT_TRUE(verifier->get("a"));
  EXPECT_EQ(code_of(verifier->get("a")), ErrorCode::unverified) << "against the memory";
  EXPECT_EQ(warnings, 1);
  for (const char* suffix : {"", ".lock"}) std::filesystem::remove(file + suffix);
}

TEST(VerifiedScan, RefusesPagesThatDoNotFit) {
  const History truth("abc");
  EXPECT_EQ(code_of(Reader({truth, "abcd"}).scan_all()), ErrorCode::unverified);
  EXPECT_EQ(code_of(Reader({truth, truth.prove({"c", "d"}), truth}).scan_all()),
            ErrorCode::unverified);
  EXPECT_EQ(code_of(Reader({truth.prove({"", "a"}), truth}).scan_all()), ErrorCode::unverified);
}

TEST(VerifiedScan, StartsOverWhenTheNodeOrItsStateIsGone) {
  const auto scanned =
      Reader({"bc", ErrorCode::pruned, "bc", ErrorCode::shutting_down, "bca"}).scan_all();
  ASSERT_TRUE(scanned) << scanned.error().message;
  std::string keys;
  while (!scanned->pages->empty()) {
    const auto page = scanned->pages->pop();
    for (const auto& item : page->items) keys += item.key.view();
  }
  EXPECT_EQ(keys, "abc");
}

TEST(Spool, KeepsTheOrderBeyondItsMemory) {
  Spool spool(1000);
  const std::vector<std::size_t> sizes = {1, 2000, 0, 3};
  for (const std::size_t size : sizes) {
    const kv::ScanItem item{SharedBytes("k"), SharedBytes(std::string(size, 'v')), Revision(size)};
    ASSERT_TRUE(spool.push({{item, item}, SharedBytes("proof")}));
  }
  for (const std::size_t size : sizes) {
    const Page page = *spool.pop();
    EXPECT_EQ(page.proof.view(), "proof");
    EXPECT_EQ(page.items.at(1).value.view(), std::string(size, 'v'));
    EXPECT_EQ(page.items.at(1).revision, Revision(size));
  }
  EXPECT_TRUE(spool.empty());
}

TEST(Receipts, NeedAnEntryThatOnlyTheClusterCanWriteAndEveryByte) {
  const auto receipt_under = [](std::string_view prefix) {
    History history("ab");
    const std::string key = kv::numbered_key(prefix, 2);
    history.tree.write(key, kv::encode_receipt({{}, Height(2), ledger::sha256({"value"}), "b"}),
                       {});
    std::string receipt(kReceiptMagic);
    append_sized(receipt, "value");
    return receipt + kv::encode_proof(history.prove(kv::KeyRange::of_key(key)));
  };
  const auto keys = three_keys();
  EXPECT_FALSE(verify_receipt(receipt_under("mine/"), keys));
  const std::string receipt = receipt_under(kv::kReceiptPrefix);
  EXPECT_EQ(verify_receipt(receipt, keys)->key, "b");
  for (std::size_t at = 0; at < receipt.size(); ++at) {
    std::string changed = receipt;
    changed[at] ^= 0x10;
    EXPECT_FALSE(verify_receipt(changed, keys)) << at;
    EXPECT_FALSE(verify_receipt(receipt.substr(0, at), keys)) << at;
  }
}

TEST(Receipts, DoNotConfirmALaterWriteOfTheSameValue) {
  History history("a");
  history.tree.write(kv::numbered_key(kv::kReceiptPrefix, 1),
                     kv::encode_receipt({{}, Height(1), ledger::sha256({"value"}), "a"}), {});
  static_cast<void>(history.tree.digest());
  const FakeNode node([prove = in_turn({history})](const wire::ClientRequest& request) {
    if (std::holds_alternative<wire::ProveRequest>(request)) return prove(request);
    return FakeNode::always(ErrorCode::ok)(request);  // with revision 1
  });
  const auto db = *Client::connect({.endpoints = {node.endpoint()}});
  const auto verifier = std::make_shared<Verifier>(*db, three_keys());
  const std::string file = testing::TempDir() + "paxledger-receipt-" + std::to_string(::getpid());
  const kv::Put put{"a", "value"};
  for (const ErrorCode expected : {ErrorCode::ok, ErrorCode::unverified}) {
    auto outcome = as_future<ReceiptOutcome>(
        [&](auto done) { put_with_receipt(verifier, put, file, {}, std::move(done)); });
    EXPECT_EQ(code_of(outcome.get().receipt), expected);
  }
  std::filesystem::remove(file);
}

// What a node says about keys. Node N has secret N, and all above 3 are a liar's.
struct Story {
  std::uint32_t node = 0;
  std::uint32_t secret = node;
  std::map<std::uint32_t, std::uint32_t> logged{{1, 1}, {2, 2}};  // secrets by node
  std::vector<int> voters{1, 2, 3};
  std::string cluster = "test";
};

// Tells the stories in turn, and repeats the last one. Its log is empty unless a scan is
// linearizable. It signs checkpoints as node 1, and with secret 4 as node 3.
FakeNode::Behaviour telling(std::vector<Story> stories) {
  History history("a");
  history.cluster = ledger::cluster_id(stories.front().cluster);
  kv::Proof proof = history.prove(kv::KeyRange::of_key("a"));
  const ledger::Checkpoint checkpoint = *ledger::parse_note(proof.note);
  proof.note = ledger::to_note({checkpoint,
                                {ledger::sign(checkpoint, NodeId(1), secret_of(1)),
                                 ledger::sign(checkpoint, NodeId(3), secret_of(4))}});
  return [stories = std::move(stories), prove = in_turn({proof})](
             const wire::ClientRequest& request) mutable -> wire::ClientReply {
    const std::uint64_t id = wire::id_of(request);
    const Story story = stories.front();
    if (std::holds_alternative<wire::ProveRequest>(request)) return *prove(request);
    if (const auto* scan = std::get_if<wire::ScanRequest>(&request)) {
      wire::ScanReply reply{.id = id};
      if (scan->consistency != kv::Consistency::linearizable) return reply;
      for (const auto& [node, secret] : story.logged) {
        reply.items.push_back({SharedBytes(kv::numbered_key(kv::kSignerPrefix, node)),
                               SharedBytes(ledger::public_key_of(secret_of(secret))),
                               {}});
      }
      return reply;
    }
    if (stories.size() > 1) stories.erase(stories.begin());
    const std::string key = ledger::public_key_of(secret_of(story.secret));
    const nlohmann::json status{{"cluster", story.cluster},
                                {"voters", story.voters},
                                {"signing_key", ledger::verifier_key(NodeId(story.node), key)}};
    return wire::ValueReply{.id = id, .value = SharedBytes(status.dump())};
  };
}

// Three endpoints; the last is down unless it has a story.
struct ThreeNodes {
  explicit ThreeNodes(std::vector<Story> first, Story second = {2}, std::optional<Story> third = {})
      : one(telling(std::move(first))), two(telling({std::move(second)})) {
    if (third) three.emplace(telling({*third}));
    db = *Client::connect({.endpoints = {one.endpoint(), two.endpoint(),
                                         three ? three->endpoint() : "tcp://127.0.0.1:1"},
                           .deadline = std::chrono::minutes(1)});
  }

  FakeNode one, two;
  std::optional<FakeNode> three;
  std::unique_ptr<Client> db;
};

TEST(SignerKeys, OneNodeNeverGetsAMajorityOfTheKeys) {
  const Story second_key{.node = 1, .logged = {{1, 1}, {2, 2}, {3, 4}}};
  const Story impostor{.node = 3, .secret = 4};
  const Story only_voter{.node = 1, .voters = {1}};
  for (const Story& lie : {second_key, impostor, only_voter}) {
    for (const Story& at_first_use : {lie, Story{1}}) {
      for (const auto& third : {std::optional<Story>(), std::optional(Story{3})}) {
        const ThreeNodes nodes({at_first_use, lie}, {2}, third);
        const auto verifier = std::make_shared<Verifier>(*nodes.db);
        for (int call = 0; call < 2; ++call)
          EXPECT_EQ(code_of(verifier->get("a")), ErrorCode::unverified);
      }
    }
  }
}

TEST(SignerKeys, OneNodeDoesNotChooseTheCluster) {
  const ThreeNodes nodes({Story{.node = 1, .cluster = "old"}}, {2}, Story{3});
  EXPECT_EQ(*fetch_keys(*nodes.db), three_keys());
}

TEST(SignerKeys, OneNodeCannotTakeTheKeyOfAnother) {
  const ThreeNodes nodes({Story{.node = 1, .secret = 2}}, {2}, Story{3});
  EXPECT_EQ(code_of(fetch_keys(*nodes.db)), ErrorCode::unverified);
}

TEST(SignerKeys, AVoterThatIsDownGetsItsLoggedKeyOrAPlaceholder) {
  const auto fresh = *fetch_keys(*ThreeNodes({Story{1}}).db);
  EXPECT_EQ(missing_keys(fresh), std::vector{NodeId(3)});
  EXPECT_EQ(*ledger::parse_cluster_keys(ledger::to_text(fresh)), fresh);
  const std::map<std::uint32_t, std::uint32_t> all{{1, 1}, {2, 2}, {3, 3}};
  EXPECT_EQ(*fetch_keys(*ThreeNodes({{1, 1, all}}, {2, 2, all}).db), three_keys());
}

TEST(SignerKeys, FailWithoutAMajorityOfTheKeys) {
  EXPECT_EQ(code_of(fetch_keys(*ThreeNodes({Story{1, 1, {}}}).db)), ErrorCode::unverified);
}

TEST(SignerKeys, DoNotDependOnTheLogIfAllVotersAnswer) {
  const std::map<std::uint32_t, std::uint32_t> outdated{{1, 1}, {3, 4}};
  const ThreeNodes nodes({{1, 1, outdated}}, {2, 2, outdated}, Story{3, 3, outdated});
  EXPECT_EQ(*fetch_keys(*nodes.db), three_keys());
}

}  // namespace
}  // namespace paxledger::client
