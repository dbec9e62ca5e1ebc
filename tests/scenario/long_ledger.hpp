// A cluster whose ledger fills many small files, for scenarios with a node that falls behind.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "disk/upkeep/status.hpp"
#include "scenario/play.hpp"

namespace paxledger::sim {

// Node 1 leads. By default the nodes keep all blocks. The tests are about node 3.
class LongLedger : public Play {
 public:
  static constexpr int kManyWrites = 80;

  static Options options(std::uint32_t count = 3) {
    Options options = nodes(count);
    options.limits.checkpoint_bytes = 2000;
    options.limits.catch_up_bytes = 2000;
    options.disk = {.block_file_bytes = 3000, .index_changes = 8, .compressed_piece_bytes = 1000};
    return options;
  }

  explicit LongLedger(std::uint32_t count = 3) : LongLedger(options(count)) {}
  explicit LongLedger(const Options& options) : Play(options) {
    elect(kOne);
    run(std::chrono::seconds(2));
    const auto opened = reply_to(propose({kv::OpenSession{kv::kSessionMillisecondsMax}, kSession}));
    session_ = kv::decode_session_id(std::get<kv::CommandResult>(opened.what).value.view());
    write(20);
    run(std::chrono::seconds(1));
    on_event = [this](const Event& event) {
      if (event.node != kThree) return;
      applied += event.kind == Event::Kind::block ? 1 : 0;
      if (event.name == "install" && installs++ == 0) applied_before_install = applied;
      gave_up_before_install =
          gave_up_before_install || (event.name == "diverged" && installs == 0);
    };
  }
  ~LongLedger() { expect_no_violations(); }

  void send(const kv::Operation& operation) {
    sequence_ = sequence_.next();
    EXPECT_TRUE(done(propose({operation, session_, sequence_})));
  }

  void write(int count) {
    for (int i = 0; i < count; ++i) {
      send(kv::Put{"key" + std::to_string(i % 7), std::string(300, 'v') + std::to_string(i)});
      run(std::chrono::milliseconds(10));
    }
  }

  void leave() {
    world().sync_blocks(kThree);
    world().kill(kThree, nullptr);
  }

  [[nodiscard]] bool catches_up(NodeId node = kThree) {
    const auto has_caught_up = [&] {
      const engine::Status status = world().status(node);
      return !status.repairing && !status.non_voting &&
             status.head.height == world().history().height();
    };
    return reach(has_caught_up, std::chrono::seconds(20));
  }

  // Node 3 gets a confirmed copy of all that is kept, and takes none of it for damage.
  void expect_whole_history() {
    run(std::chrono::seconds(30));
    const upkeep::Status& status = world().upkeep_status(kThree);
    EXPECT_TRUE(status.holes.empty());
    EXPECT_EQ(status.counters.files_repaired, 0U);
    EXPECT_EQ(world().disk(kThree).first_block(), world().first_kept());
    EXPECT_TRUE(world().read_history(kThree, world().first_kept(), true).ok());
  }

  // Observations of node 3.
  int applied = 0;
  int installs = 0;
  int applied_before_install = 0;
  bool gave_up_before_install = false;

 private:
  RequestKey propose(const kv::Command& command) {
    return world().propose(kOne, command, std::chrono::seconds(5));
  }

  SessionId session_;
  Sequence sequence_;
};

}  // namespace paxledger::sim
