// Runs tests/vectors/proofs.json, which tests/python/proof_vectors.py makes.
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "client/proofs/receipt.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/ledger/merkle.hpp"
#include "core/ledger/signed_note.hpp"

namespace paxledger::client {
namespace {

class ProofVectors : public testing::Test {
 protected:
  using Json = nlohmann::json;

  static std::string text(const Json& json) { return json.get<std::string>(); }
  static std::uint64_t number(const Json& json) { return json.get<std::uint64_t>(); }
  static Digest digest(const Json& hex) { return Digest::from(bytes(hex)); }
  static std::string bytes(const Json& json) {
    const std::string hex = text(json);
    std::string result;
    for (std::size_t at = 0; at < hex.size(); at += 2) {
      result += static_cast<char>(std::stoi(hex.substr(at, 2), nullptr, 16));
    }
    return result;
  }

  // Returns whether the case was rightly accepted.
  static bool expect_verdict(const Json& vector, bool accepted) {
    const bool valid = vector.at("valid").get<bool>();
    EXPECT_EQ(accepted, valid) << text(vector.at("name"));
    return accepted && valid;
  }

  const Json file_ = Json::parse(std::ifstream("tests/vectors/proofs.json"));
};

TEST_F(ProofVectors, Ranges) {
  kv::Tree tree;
  for (const Json& entry : file_.at("entries")) {
    tree.put({bytes(entry.at("key")), bytes(entry.at("value")),
              Revision(number(entry.at("created"))), Revision(number(entry.at("modified"))),
              number(entry.at("version"))});
  }
  ASSERT_EQ(tree.digest(), digest(file_.at("state")));
  for (const Json& each : file_.at("ranges")) {
    const kv::KeyRange range{bytes(each.at("from")), bytes(each.at("to"))};
    const std::string proof = bytes(each.at("proof"));
    const auto entries =
        kv::verify_range(proof, digest(each.value("state", file_.at("state"))), range);
    if (!expect_verdict(each, entries.ok())) continue;
    std::vector<std::string> keys;
    for (const kv::Entry& entry : *entries) keys.push_back(to_hex(entry.key));
    EXPECT_EQ(keys, each.at("keys").get<std::vector<std::string>>());
    EXPECT_EQ(kv::prove_range(proof.empty() ? kv::Tree() : tree, range), proof)
        << text(each.at("name"));
  }
}

TEST_F(ProofVectors, Consistency) {
  for (const Json& each : file_.at("consistency")) {
    const auto older = ledger::parse_note(text(each.at("old")));
    const auto newer = ledger::parse_note(text(each.at("new")));
    ASSERT_TRUE(older.ok() && newer.ok());
    expect_verdict(each, ledger::verify_extends(*older, *newer, bytes(each.at("proof"))).ok());
  }
}

TEST_F(ProofVectors, Inclusion) {
  for (const Json& each : file_.at("inclusion")) {
    std::vector<Digest> path;
    for (const Json& hash : each.at("proof")) path.push_back(digest(hash));
    EXPECT_TRUE(ledger::verify_inclusion(ledger::merkle_leaf(bytes(each.at("entry"))),
                                         number(each.at("index")), number(each.at("size")), path,
                                         digest(each.at("root"))));
  }
}

TEST_F(ProofVectors, Notes) {
  for (const Json& each : file_.at("notes")) {
    const auto keys = ledger::parse_cluster_keys(text(each.value("keys", file_.at("keys"))));
    expect_verdict(each, keys.ok() && ledger::verify_note(text(each.at("note")), *keys).ok());
  }
}

TEST_F(ProofVectors, Receipts) {
  const auto keys = ledger::parse_cluster_keys(text(file_.at("keys")));
  ASSERT_TRUE(keys.ok());
  for (const Json& each : file_.at("receipts")) {
    const auto write = verify_receipt(bytes(each.at("receipt")), *keys);
    if (!expect_verdict(each, write.ok())) continue;
    EXPECT_EQ(write->key, bytes(each.at("key")));
    EXPECT_EQ(write->value, bytes(each.at("value")));
    EXPECT_EQ(write->revision.value(), number(each.at("revision")));
    EXPECT_EQ(write->height.value(), number(each.at("height")));
  }
}

}  // namespace
}  // namespace paxledger::client
