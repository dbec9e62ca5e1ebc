#include "network/config/address_book.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace paxledger::config {
namespace {

using NodeList = std::vector<NodeEntry>;

NodeEntry node_at(const std::string& host, std::uint32_t id = 1, char key = 'k') {
  return {NodeId(id), {host, 7201}, {host, 7101}, {"127.0.0.1", 7301}, std::string(40, key)};
}

TEST(AddressBookTest, AMoveHoldsUntilTheListHasItOrOverridesIt) {
  AddressBook book;
  book.add(node_at("a"), node_at("b"));
  book.add(node_at("b"), node_at("c"));
  for (const char* listed : {"a", "b"}) {
    EXPECT_TRUE(book.settle({node_at(listed)}).empty());
    EXPECT_EQ(book.moved(node_at(listed)), node_at("c"));
  }
  for (const NodeEntry& listed :
       {node_at("c"), node_at("d"), node_at("a", 1, 'x'), node_at("a", 2)}) {
    AddressBook copy = book;
    EXPECT_EQ(copy.moved(listed), listed);
    EXPECT_EQ(copy.settle({listed}), book.moves);
    EXPECT_EQ(copy.moved(node_at("a")), node_at("a")) << "the node may move back";
  }
}

TEST(AddressBookTest, AnOutdatedFileChangesNothingAndAnEditOnlyWhatWasEdited) {
  AddressBook book{.seen = {node_at("a")}, .seen_version = 1};
  EXPECT_TRUE(book.take_edits({node_at("a")}, 1, {node_at("b")}, 5).empty());
  EXPECT_TRUE(book.moves.empty());

  NodeEntry edited = node_at("a");
  NodeEntry expected = node_at("b", 1, 'x');  // it has moved, and renewed its key
  edited.http.port = expected.http.port = 9000;
  EXPECT_TRUE(book.take_edits({edited}, 1, {node_at("b", 1, 'x')}, 5).empty());
  EXPECT_EQ(book.moved(node_at("b", 1, 'x')), expected);
  EXPECT_EQ(book.seen, NodeList{edited});
}

TEST(AddressBookTest, AnEditOfTheNewestListOnThisMachineReachesTheReplicatedOne) {
  AddressBook book{.seen = {node_at("a")}, .seen_version = 3};
  for (const char* host : {"b", "c", "a", "b"}) {
    EXPECT_TRUE(book.take_edits({node_at(host)}, 3, {node_at(host)}, 3).empty());
    EXPECT_EQ(book.moved(node_at("a")), node_at(host));
    EXPECT_EQ(book.moved(node_at(host)), node_at(host));
  }
}

TEST(AddressBookTest, WarnsOfEditsThatDoNotCountUntilTheyAreUndone) {
  AddressBook book;
  for (int start = 0; start < 2; ++start) {
    const auto warnings = book.take_edits({node_at("b")}, 1, {node_at("a")}, 5);
    ASSERT_EQ(warnings.size(), 1U);
    EXPECT_NE(warnings[0].find("`paxledger member move 1=b`"), std::string::npos);
  }
  EXPECT_TRUE(book.take_edits({node_at("a")}, 1, {node_at("a")}, 5).empty());
  for (int start = 0; start < 2; ++start) {
    const auto warnings = book.take_edits({node_at("a"), node_at("b", 2)}, 1, {node_at("a")}, 5);
    ASSERT_EQ(warnings.size(), 1U);
    EXPECT_NE(warnings[0].find("`paxledger member add`"), std::string::npos);
  }
  EXPECT_TRUE(book.moves.empty());
}

TEST(AddressBookTest, IsReadAsItWasWritten) {
  const auto file = std::filesystem::path(testing::TempDir()) / "address_book_test.yaml";
  std::filesystem::remove(file);
  AddressBook book;
  EXPECT_EQ(*AddressBook::read(file), book);
  ASSERT_TRUE(book.write(file));
  EXPECT_EQ(*AddressBook::read(file), book);
  book = {{node_at("a", 1, '#')}, 7, {{node_at("10.0.0.1"), node_at("fd00::1")}}};
  ASSERT_TRUE(book.write(file));
  EXPECT_EQ(*AddressBook::read(file), book);
  std::ofstream(file) << "seen_version: 1\nmoves: [{from: 3}]\n";
  EXPECT_EQ(AddressBook::read(file).error().code, ErrorCode::configuration);
  std::filesystem::remove(file);
}

}  // namespace
}  // namespace paxledger::config
