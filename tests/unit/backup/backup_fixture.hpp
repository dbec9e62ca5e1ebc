// The ledger of a cluster with one node, and a folder for its backups.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "base/os/input_file.hpp"
#include "core/engine/membership/membership_change.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/kv/user.hpp"
#include "core/ledger/sha256.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "operations/backup/files/history_backup.hpp"

namespace paxledger::backup {

using Values = std::map<std::string, std::string>;

template <class Value>
ErrorCode code_of(const Result<Value>& result) {
  return result ? ErrorCode::ok : result.error().code;
}

template <class Value>
std::string message_of(const Result<Value>& result) {
  return result ? "" : result.error().message;
}

// Returns a visitor that leaves out system keys.
inline EntryVisitor collect_into(Values& values) {
  return [&values](const kv::Entry& entry) {
    if (!kv::is_system_key(entry.key)) values.emplace(entry.key, entry.value);
    return Result<void>();
  };
}

class TestLedger {
 public:
  static constexpr ClusterId kCluster{1};

  TestLedger() {
    apply({engine::encode_change(paxos::Membership::of(1))});
    apply({SharedBytes(kv::encode_command({kv::OpenSession{60'000}, SessionId(1)}))});
  }

  // Adds one block with a put for each key. Returns the revision of the last one.
  Revision put(const Values& values) {
    std::vector<SharedBytes> commands;
    commands.reserve(values.size());
    for (const auto& [key, value] : values) {
      sequence_ = sequence_.next();
      const kv::Command command{kv::Put{key, value}, state_.store().last_session(), sequence_};
      commands.emplace_back(kv::encode_command(command));
    }
    apply(commands);
    return state_.store().revision();
  }

  void raise_version(Version version) { apply({kv::leader_command(kv::RaiseVersion{version})}); }

  // Adds two blocks. The first begins the checkpoint, and the second logs it.
  void take_checkpoint() {
    apply({kv::leader_command(kv::BeginCheckpoint{})});
    ledger::SignedCheckpoint record = state_.open_checkpoint()->record;
    record.checkpoint.state = state_.open_checkpoint()->tree.digest();
    record.signatures = {ledger::sign(record.checkpoint, NodeId(1), secret_)};
    apply({kv::leader_command(kv::LogCheckpoint{ledger::encode_checkpoint(record)})});
  }

  // Proves the first page of a range at the last checkpoint.
  [[nodiscard]] kv::Proof prove(const kv::KeyRange& range, std::size_t bytes = 1'000'000) const {
    const engine::StateCopy& copy = *state_.logged_checkpoint();
    const kv::KeyRange page = kv::first_page(copy.tree, range, bytes);
    return {ledger::to_note(copy.record), page, kv::prove_range(copy.tree, page)};
  }

  // Proves the whole state, with one entry on each page.
  [[nodiscard]] std::vector<std::string> pages() const {
    std::vector<std::string> proofs;
    kv::KeyRange rest;
    do {
      const kv::Proof proof = prove(rest, 1);
      proofs.push_back(kv::encode_proof(proof));
      rest.from = proof.range.to;
    } while (!rest.from.empty());
    return proofs;
  }

  [[nodiscard]] std::string seal() const { return kv::encode_proof(prove(sealed_range())); }
  [[nodiscard]] ledger::ClusterKeys keys() const {
    return {kCluster, {{NodeId(1), ledger::public_key_of(secret_)}}};
  }
  [[nodiscard]] const ledger::Block& block(Height at) const { return blocks_.at(at.value() - 1); }
  [[nodiscard]] Height height() const { return state_.height(); }
  [[nodiscard]] Height checkpoint_height() const { return state_.checkpoint_height(); }
  [[nodiscard]] Timestamp time() const { return Timestamp(time_us_); }

 private:
  void apply(const std::vector<SharedBytes>& commands) {
    time_us_ += 40'000;
    const ledger::Proposal proposal{time(), Round(1), NodeId(1), time_us_};
    const auto batch = engine::decode_batch(engine::encode_batch(proposal, 0, commands));
    blocks_.push_back(state_.apply_batch(*batch).block);
  }

  Digest secret_ = ledger::sha256({"node 1"});
  engine::AppliedState state_{kCluster};
  std::vector<ledger::Block> blocks_;
  Sequence sequence_;
  std::uint64_t time_us_ = 0;
};

class BackupFixture : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = (std::filesystem::temp_directory_path() / "paxledger.XXXXXX").string();
    ASSERT_NE(::mkdtemp(pattern.data()), nullptr);
    folder_ = pattern;
    path_ = folder_ / "monday.backup";
    observer_.note = [this](const std::string& line) { notes_.push_back(line); };
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  static void write_file(const std::filesystem::path& path, std::string_view bytes) {
    std::filesystem::create_directories(path.parent_path());
    // Overwriting a file in place would make ext4 flush it.
    std::filesystem::remove(path);
    std::ofstream(path, std::ios::binary) << bytes;
  }

  // Returns all paths below the folder, with the content of each file.
  [[nodiscard]] Values all_files() const {
    Values files;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(folder_)) {
      files[entry.path()] = entry.is_directory() ? "" : *os::read_whole_file(entry.path());
    }
    return files;
  }

  [[nodiscard]] os::InputFile open_file() const {
    os::InputFile file = *os::InputFile::open(path_);
    EXPECT_TRUE(file.keep());
    return file;
  }

  Result<BackupSummary> write_plain(const std::vector<std::string>& pages) {
    client::Spool spool;
    for (const std::string& page : pages) EXPECT_TRUE(spool.push({.proof = SharedBytes(page)}));
    return write_backup(path_, spool, observer_);
  }

  // Says what a file with history has before its blocks.
  struct Beginning {
    Height height;
    std::vector<std::string> pages;
    std::vector<HistoryRange> ranges;
  };
  Beginning begin_here() {
    ledger_.take_checkpoint();
    return {ledger_.checkpoint_height(), ledger_.pages()};
  }

  // Takes a checkpoint, and writes a file with history that ends there.
  void write_history(const Beginning& beginning = {}, Height omitted_block = Height(0)) {
    ledger_.take_checkpoint();
    write_file(path_, "");
    storage::PosixDisk disk;
    const auto file = disk.open(path_, storage::Disk::Access::write);
    HistoryBackupWriter writer(**file);
    for (const std::string& page : beginning.pages) ASSERT_TRUE(writer.add_page(page));
    for (const HistoryRange& range : beginning.ranges) ASSERT_TRUE(writer.add_range(range));
    for (Height at = beginning.height.next(); at <= ledger_.checkpoint_height(); at = at.next()) {
      if (at == omitted_block) continue;
      ASSERT_TRUE(writer.add_block(ledger_.block(at)));
    }
    ASSERT_TRUE(writer.seal(ledger_.seal()));
  }

  // Takes a checkpoint, and adds a run to the file. Returns the new length of the file.
  std::size_t continue_history() {
    ledger_.take_checkpoint();
    auto input = open_file();
    const HistoryBackup before = *read_history_backup(input, std::nullopt, observer_);
    storage::PosixDisk disk;
    const auto file = disk.open(path_, storage::Disk::Access::write);
    HistoryBackupWriter writer(**file, before);
    for (Height at = before.end.checkpoint.height; at < ledger_.checkpoint_height();) {
      at = at.next();
      EXPECT_TRUE(writer.add_block(ledger_.block(at)));
    }
    EXPECT_TRUE(writer.seal(ledger_.seal()));
    return std::filesystem::file_size(path_);
  }

  TestLedger ledger_;
  std::filesystem::path folder_;
  std::string path_;
  Observer observer_;
  std::vector<std::string> notes_;
};

}  // namespace paxledger::backup
