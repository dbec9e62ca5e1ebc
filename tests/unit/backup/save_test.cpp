// Whole runs of a backup against a node that the test plays.
#include "backup_fixture.hpp"
#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "operations/backup/save/save_backup.hpp"
#include "unit/client/fake_node.hpp"

namespace paxledger::backup {
namespace {

class Save : public BackupFixture {
 protected:
  // Writes a key, and saves the ledger. The node's thread exists only during this call.
  Result<SavedBackup> save(const BackupRequest& request) {
    revision_ = ledger_.put({{"a", "1"}});
    ledger_.take_checkpoint();
    was_node_told_ = false;
    ASSIGN_OR_RETURN(destination, prepare_destination(request));
    client::FakeNode node([this](const wire::ClientRequest& asked) {
      return is_ignored(asked) ? std::nullopt : std::optional(answer(asked));
    });
    client::Options options{
        .endpoints = {node.endpoint()}, .cluster = TestLedger::kCluster, .deadline = deadline_};
    ASSIGN_OR_RETURN(client, client::Client::connect(std::move(options)));
    const Nodes nodes{*client, {"node 1"}, std::chrono::seconds(5)};
    const auto verifier = std::make_shared<client::Verifier>(*client, ledger_.keys());
    return save_backup(nodes, verifier, destination, observer_);
  }
  Result<SavedBackup> save_history() { return save({path_, true}); }
  Result<SavedBackup> rotate(unsigned keep, Duration new_after = Duration::zero()) {
    return save({folder_, true, {keep, new_after}});
  }

  void prune() { first_block_ = ledger_.height().next(); }
  static std::string name_of(const Result<SavedBackup>& saved) {
    return std::filesystem::path(saved->file).filename();
  }

  // The node ignores `count` requests of this type, and the client waits only briefly.
  template <class Request>
  void ignore(std::size_t count) {
    ignored_left_[wire::ClientRequest(Request{}).index()] = count;
    deadline_ = std::chrono::milliseconds(100);
  }

  Revision revision_;
  bool was_node_told_ = false;
  Duration deadline_ = std::chrono::seconds(5);
  std::map<std::size_t, std::size_t> ignored_left_;

 private:
  bool is_ignored(const wire::ClientRequest& request) {
    std::size_t& left = ignored_left_[request.index()];
    if (left == 0) return false;
    --left;
    return true;
  }

  wire::ClientReply answer(const wire::ClientRequest& request) {
    const std::uint64_t id = wire::id_of(request);
    if (const auto* const admin = std::get_if<wire::AdminRequest>(&request)) {
      if (admin->action == "backup") was_node_told_ = true;
      const std::string status = R"({"first_block":)" + std::to_string(first_block_.value()) + "}";
      return wire::ValueReply{.id = id, .value = SharedBytes(status)};
    }
    if (const auto* const prove = std::get_if<wire::ProveRequest>(&request)) {
      const kv::KeyRange range{std::string(prove->from.view()), std::string(prove->to.view())};
      return wire::ValueReply{.id = id,
                              .value = SharedBytes(kv::encode_proof(ledger_.prove(range)))};
    }
    const auto* const chain = std::get_if<wire::ChainRequest>(&request);
    if (chain == nullptr || chain->first < first_block_) {
      return wire::ValueReply::of({ErrorCode::pruned, "that is pruned"}, id);
    }
    const SharedBytes block(ledger::encode_block(ledger_.block(chain->first)));
    return wire::ChainReply{id, chain->first, ledger_.height(), {block}};
  }

  Height first_block_{1};
};

TEST_F(Save, TellsTheNodesOfACompleteBackup) {
  const auto saved = save({path_});
  ASSERT_EQ(message_of(saved), "");
  EXPECT_TRUE(saved->is_complete());
  EXPECT_EQ(saved->state->revision, revision_);
  EXPECT_TRUE(was_node_told_);
}

TEST_F(Save, AddsOnlyTheNewBlocksToAHistory) {
  ASSERT_EQ(message_of(save_history()), "");
  const Height before = ledger_.checkpoint_height();
  const auto saved = save_history();
  ASSERT_EQ(message_of(saved), "");
  EXPECT_EQ(before.plus(saved->new_blocks), ledger_.checkpoint_height());
  EXPECT_EQ(read_history_file(path_, observer_)->end.revision, revision_);
}

TEST_F(Save, BeginsAHistoryWithTheStateOfAPlainBackup) {
  const auto plain = save({path_});
  const auto saved = save_history();
  ASSERT_EQ(message_of(saved), "");
  EXPECT_EQ(saved->history->start, plain->state->checkpoint);
}

TEST_F(Save, OverwritesNeitherAHistoryNorAForeignFile) {
  write_history();
  write_file(folder_ / "notes", "mine");
  const Values before = all_files();
  EXPECT_EQ(code_of(save({path_})), ErrorCode::configuration);
  EXPECT_EQ(code_of(save({folder_ / "notes", true})), ErrorCode::configuration);
  EXPECT_EQ(all_files(), before);
}

TEST_F(Save, KeepsAFileThatTheClusterContradicts) {
  ASSERT_EQ(message_of(save_history()), "");
  const Values before = all_files();
  ledger_ = TestLedger();
  ledger_.put({{"a", "another past"}});
  EXPECT_EQ(code_of(save_history()), ErrorCode::unverified);
  EXPECT_EQ(all_files(), before);
}

TEST_F(Save, KeepsAFileWhoseNextBlockIsPruned) {
  ASSERT_EQ(message_of(save_history()), "");
  const Values before = all_files();
  prune();
  EXPECT_EQ(code_of(save_history()), ErrorCode::pruned);
  EXPECT_EQ(all_files(), before);
}

TEST_F(Save, ChangesNoFileIfItIsCancelled) {
  ASSERT_EQ(message_of(save_history()), "");
  const Values before = all_files();
  const std::string other = folder_ / "new.backup";
  for (const BackupRequest& request :
       std::vector<BackupRequest>{{path_, true}, {other, true}, {other, false}}) {
    std::stop_source stop;
    observer_.stop = stop.get_token();
    observer_.progress = [&stop](const std::string& step) {
      if (step.starts_with("fetching")) stop.request_stop();
    };
    EXPECT_EQ(code_of(save(request)), ErrorCode::shutting_down);
    EXPECT_EQ(all_files(), before);
  }
}

TEST_F(Save, RotationContinuesAYoungFileUntilThereIsAGap) {
  const Duration week = std::chrono::days(7);
  const auto first = rotate(2, week);
  EXPECT_THAT(name_of(first), testing::MatchesRegex("0{15}1-0{7}1-[0-9]{8}T[0-9]{6}Z[.]backup"));
  EXPECT_EQ(rotate(2, week)->file, first->file);
  prune();
  const auto next = rotate(2, week);
  ASSERT_EQ(message_of(next), "");
  EXPECT_NE(next->file, first->file);
  EXPECT_EQ(next->history->start_revision, revision_);
  EXPECT_THAT(notes_, testing::ElementsAre(testing::HasSubstr("ends here")));
}

TEST_F(Save, RotationRemovesOnlyTheOldestFilesOfItsCluster) {
  const auto foreign = folder_ / "0000000000000002-00000001-20010101T000000Z.backup";
  write_file(foreign, "of another cluster");
  const auto first = rotate(2);
  const auto second = rotate(2);
  EXPECT_THAT(second->removed, testing::IsEmpty());
  const auto third = rotate(2);
  EXPECT_THAT(third->removed, testing::ElementsAre(name_of(first)));
  EXPECT_FALSE(std::filesystem::exists(first->file));
  EXPECT_TRUE(std::filesystem::exists(foreign));
  EXPECT_EQ(read_history_file(second->file, observer_)->end.revision, revision_)
      << "no moment is between two files";
}

TEST_F(Save, RotationIsIncompleteAndRemovesNothingAfterDamage) {
  const auto first = rotate(2);
  const auto second = rotate(2);
  std::filesystem::resize_file(second->file, 100);
  const auto third = rotate(1);
  ASSERT_EQ(message_of(third), "");
  EXPECT_FALSE(third->is_complete());
  EXPECT_FALSE(was_node_told_);
  EXPECT_TRUE(std::filesystem::exists(first->file));
  EXPECT_TRUE(std::filesystem::exists(second->file + ".damaged"));
}

TEST_F(Save, RotationTakesAFlippedVersionForDamage) {
  const auto first = rotate(2);
  std::string bytes = *os::read_whole_file(first->file);
  bytes.at(bytes.find('\n') - 1) ^= 2;
  write_file(first->file, bytes);
  const auto second = rotate(2);
  ASSERT_EQ(message_of(second), "");
  EXPECT_THAT(second->lacks, testing::ElementsAre(testing::HasSubstr("The last good moment")));
}

TEST_F(Save, RotationCountsOnlyFilesThatAreStillIntact) {
  const auto first = rotate(3);
  const auto second = rotate(3);
  const auto third = rotate(3);
  std::filesystem::resize_file(second->file, 100);
  const auto fourth = rotate(3);
  ASSERT_EQ(message_of(fourth), "");
  EXPECT_THAT(fourth->lacks, testing::ElementsAre(testing::HasSubstr(name_of(second))));
  EXPECT_THAT(fourth->removed, testing::IsEmpty());
  EXPECT_THAT(rotate(3)->removed, testing::ElementsAre(name_of(first)));
  EXPECT_TRUE(std::filesystem::exists(second->file + ".damaged"));
  EXPECT_TRUE(std::filesystem::exists(third->file));
}

TEST_F(Save, RotationReportsDamageThatAFailedRunHasFound) {
  const auto first = rotate(1);
  std::filesystem::resize_file(first->file, 100);
  ignore<wire::ChainRequest>(SIZE_MAX);
  EXPECT_EQ(code_of(rotate(1)), ErrorCode::timeout);
  ignored_left_.clear();
  deadline_ = std::chrono::seconds(5);
  const auto retried = rotate(1);
  ASSERT_EQ(message_of(retried), "");
  EXPECT_THAT(retried->lacks, testing::ElementsAre(testing::HasSubstr(name_of(first))));
  EXPECT_TRUE(rotate(1)->is_complete());
}

TEST_F(Save, AsksAgainForWhatHasTimedOut) {
  const Duration week = std::chrono::days(7);
  const auto first = rotate(2, week);
  ignore<wire::ProveRequest>(1);
  ignore<wire::ChainRequest>(1);
  const auto second = rotate(2, week);
  ASSERT_EQ(message_of(second), "");
  EXPECT_TRUE(second->is_complete());
  EXPECT_EQ(second->file, first->file);
  EXPECT_EQ(second->history->end.revision, revision_);
}

TEST_F(Save, SilenceNeitherEndsAFileNorRemovesOne) {
  ASSERT_EQ(message_of(rotate(1)), "");
  const Values before = all_files();
  ignore<wire::ChainRequest>(SIZE_MAX);
  EXPECT_EQ(code_of(rotate(1)), ErrorCode::timeout);
  EXPECT_EQ(all_files(), before);
}

}  // namespace
}  // namespace paxledger::backup
