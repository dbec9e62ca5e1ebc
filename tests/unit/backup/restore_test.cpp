// The steps that create a cluster. No node is started here; tests/e2e/recovery does that.
#include "backup_fixture.hpp"
#include "base/try.hpp"
#include "core/kv/state_keys.hpp"
#include "operations/backup/restore/restore_backup.hpp"
#include "unit/client/fake_node.hpp"

namespace paxledger::backup {
namespace {

class Restore : public BackupFixture {
 protected:
  config::Configuration configure() {
    write_file(folder_ / "cluster.yaml",
               "cluster: test\ndata_dir: data\nnodes:\n"
               "  - {id: 1, peer: 'tcp://127.0.0.1:6201', client: 'tcp://127.0.0.1:6101', "
               "http: '127.0.0.1:6301'}\n");
    return *config::read_configuration(folder_ / "cluster.yaml");
  }
};

TEST_F(Restore, RefusesANodeThatHasData) {
  const local_cluster::LocalCluster cluster(configure(), {});
  EXPECT_EQ(message_of(check_unused(cluster)), "");
  write_file(folder_ / "data/node-1/identity", "old");
  EXPECT_EQ(code_of(check_unused(cluster)), ErrorCode::bad_request);
}

TEST_F(Restore, RefusesToOverwriteTheDataOfAnEarlierRecovery) {
  write_file(folder_ / "data/old-test/node-1/identity", "older");
  EXPECT_THAT(message_of(check_can_create(configure(), {.is_in_place = true})),
              testing::HasSubstr("earlier recovery"));
}

TEST_F(Restore, PutsAllFilesBackIfTheNewNodesCannotStart) {
  const config::Configuration old = configure();
  write_file(folder_ / "data/node-1/identity", "old");
  // Put a folder in the way of the last file that is written before the start.
  write_file(folder_ / "data/node-1.never-started/obstacle", "");
  const Values before = all_files();
  EXPECT_THAT(message_of(create_cluster(old, {.is_in_place = true}, observer_)),
              testing::StartsWith("no new cluster was made"));
  EXPECT_EQ(all_files(), before);
}

TEST_F(Restore, LowersTheRevisionsOnlyIfItMay) {
  const Revision huge(std::uint64_t{1} << 60);
  EXPECT_EQ(code_of(first_revision({.revision = huge})), ErrorCode::configuration);
  EXPECT_LT(*first_revision({.revision = huge, .lower_revisions = true}), huge);
}

TEST_F(Restore, RaisesTheRevisionBeforeItWritesAKey) {
  client::FakeNode node(client::FakeNode::always(ErrorCode::ok));
  const auto client =
      client::Client::connect({.endpoints = {node.endpoint()}, .cluster = TestLedger::kCluster});
  EarlierData data{.revision = Revision(std::uint64_t{1} << 50)};
  data.copy = [](const EarlierData::Put& put) { return put({"a", "1"}, std::nullopt); };
  ASSERT_EQ(message_of(write_earlier_data(**client, data, observer_)), "");

  Revision raised;
  Values written;
  for (const std::string& bytes : node.commands()) {
    const auto command = kv::parse_command(bytes);
    if (const auto* const raise = command->as<kv::RaiseRevision>()) raised = raise->revision;
    if (const auto* const put = command->as<kv::Put>()) {
      EXPECT_GT(raised, data.revision);
      written.emplace(put->key, put->value);
    }
  }
  EXPECT_EQ(written, (Values{{"a", "1"}}));
}

TEST_F(Restore, KeepsTimesToLiveButNothingThatBelongsToTheOldCluster) {
  RestoreSource source;
  source.summary.leases[LeaseId(1)] = {.ttl_ms = 5000, .is_of_one_key = true};
  source.summary.leases[LeaseId(2)] = {.ttl_ms = 5000};
  source.visit = [](const EntryVisitor& each) -> Result<void> {
    RETURN_IF_ERROR(each({.key = "plain"}));
    RETURN_IF_ERROR(each({.key = "expiring", .lease = LeaseId(1)}));
    RETURN_IF_ERROR(each({.key = "lock", .lease = LeaseId(2)}));
    RETURN_IF_ERROR(each({.key = kv::kNodesKey}));
    return each({.key = kv::kCountersKey});
  };
  Values times;
  const auto put = [&times](const kv::Entry& entry, const std::optional<kv::Lease>& lease) {
    times.emplace(entry.key, lease ? std::to_string(lease->ttl_ms) : "none");
    return Result<void>();
  };
  EXPECT_EQ(*copy_restored_entries(source, put), 1U);
  EXPECT_EQ(times, (Values{{"expiring", "5000"}, {"plain", "none"}}));
}

}  // namespace
}  // namespace paxledger::backup
