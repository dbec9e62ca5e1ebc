// Blocks of random commands, applied to the real state and to the model.
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/kv/commands/command.hpp"
#include "core/ledger/chain.hpp"
#include "sim/checks/model_topics.hpp"

namespace paxledger {

class RandomLedger {
 public:
  static constexpr ClusterId kCluster{7};

  explicit RandomLedger(std::uint64_t seed) : prng(Seed{seed}) {
    append({kv::encode_command({kv::OpenSession{kv::kSessionMillisecondsMax}, SessionId(9)}),
            std::string(kv::leader_command(kv::RaiseVersion{kv::kVersionMax}).view())});
  }

  // Few enough to collide: prefixes of each other, long ones, and neighbours of the system keys.
  std::string key() {
    static const std::vector<std::string> kStems{
        "", "a", "a/", "\xff", "\xffpaxledger0", "a long stem, shared/"};
    std::string text = kStems[prng.below(kStems.size())];
    for (std::uint64_t left = prng.between(text.empty() ? 1 : 0, 2); left > 0; --left) {
      text += std::string_view("\0b\xff", 3)[prng.below(3)];
    }
    return text;
  }
  kv::KeyRange range() {
    if (prng.chance(1, 2)) return kv::KeyRange::of_prefix(key().substr(0, prng.below(4)));
    return {key(), prng.chance(1, 5) ? "" : key()};
  }

  std::string transaction(bool writes, int depth = 0) {
    kv::TransactionWriter writer;
    for (std::uint64_t left = prng.below(3); left > 0; --left) {
      const kv::KeyRange keys = range();
      const std::string one = key();
      const auto target = static_cast<kv::Condition::Target>(prng.between(1, 6));
      const bool is_small = target >= kv::Condition::Target::version;
      writer.when({target, static_cast<kv::Condition::Relation>(prng.between(1, 6)),
                   prng.chance(1, 3) ? kv::Keys::of(keys) : kv::Keys{one},
                   prng.below(is_small ? 4 : model.revision() + 2), value()});
    }
    for (std::uint64_t left = prng.below(8); left > 0; --left) {
      const kv::KeyRange keys = range();
      const std::string one = key();
      const std::string counter = one + "+";  // Other keys rarely hold a number.
      std::string bytes = value();
      kv::Step step{.keys = prng.chance(1, 3) ? kv::Keys::of(keys) : kv::Keys{one}};
      const std::uint64_t what = prng.between(writes ? 0 : 6, depth < 2 ? 9 : 8);
      if (what == 0) {
        step = {.kind = kv::Step::Kind::put,
                .keys = {prng.chance(1, 8) ? one : counter},
                .value = prng.chance(1, 2) ? "7" : "-2",
                .ttl_ms = prng.chance(1, 2) ? ttl_ms() : 0,
                .increments = true};
      } else if (what < 5) {
        step = {kv::Step::Kind::put, {one}, bytes, prng.chance(1, 4)};
        step.numbered = prng.chance(1, 10);
        step.ttl_ms = prng.chance(1, 6) ? ttl_ms() : 0;
        if (step.ttl_ms == 0 && !model.leases().empty() && prng.chance(1, 5)) step.lease = lease();
      } else if (what == 5) {
        step = {kv::Step::Kind::remove, step.keys, {}, prng.chance(1, 4)};
      } else if (what == 9) {
        step = {kv::Step::Kind::transaction, {}, bytes = transaction(writes, depth + 1)};
      } else {
        step = {
            .keys = step.keys,
            .reverse = prng.chance(1, 2),
            .keys_only = prng.chance(1, 3),
            .count = prng.chance(1, 2),
            .limit = prng.chance(1, 2) ? kv::kNoLimit : static_cast<std::uint32_t>(prng.below(4))};
      }
      prng.chance(1, 2) ? writer.then(step) : writer.otherwise(step);
    }
    return writer.encode();
  }

  // Checks each result against the model. Some commands are copies of earlier ones.
  kv::BlockRecord grow() {
    std::vector<std::string> commands;
    for (std::uint64_t left = prng.below(5); left > 0; --left) {
      commands.push_back(!sent_.empty() && prng.chance(1, 8) ? sent_[prng.below(sent_.size())]
                                                             : command());
    }
    const std::string due = kv::encode_lease_ids(std::array{lease(), lease(), lease()});
    if (prng.chance(1, 3)) commands.emplace_back(kv::leader_command(kv::ExpireLeases{due}).view());
    return run_all(commands);
  }
  // A block with one command of the session.
  kv::BlockRecord run(const kv::Operation& operation) {
    return run_all({kv::encode_command({operation, SessionId(1), sequence_ = sequence_.next()})});
  }
  kv::BlockRecord run_all(const std::vector<std::string>& commands) {
    kv::StateMachine twin = further_command ? state.store() : kv::StateMachine();
    auto applied = append(commands);
    twin.advance_time(state.store().time(), blocks.back().header.height,
                      blocks.back().header.proposal.timestamp);
    model.set_time(kBlockMicroseconds * (blocks.size() - 1));
    for (std::uint32_t i = 0; i < commands.size(); ++i) {
      const sim::Model::Answer expected =
          further_command ? sim::run_or_adopt(model, commands[i],
                                              twin.apply(*kv::parse_command(commands[i]), i), twin)
                          : model.run(commands[i]);
      const auto& [code, revision, bytes, reason] = applied.results.at(i);
      EXPECT_EQ(code, expected.code);
      EXPECT_EQ(revision.value(), expected.revision);
      EXPECT_EQ(code == ErrorCode::ok ? bytes.view() : "", expected.value);
    }
    revisions.push_back(model.revision());
    return std::move(applied.record);
  }

  // Mostly one that exists.
  LeaseId lease() {
    const sim::Model::Leases& all = model.leases();
    if (all.empty() || prng.chance(1, 10)) return LeaseId(prng.between(1, 99));
    return LeaseId(
        std::next(all.begin(), static_cast<std::ptrdiff_t>(prng.below(all.size())))->first);
  }

  std::function<std::string(RandomLedger&, Sequence)> further_command;  // may be empty
  Prng prng;
  engine::AppliedState state{kCluster};
  sim::Model model;
  std::vector<ledger::Block> blocks;           // their time is 1000 times their height
  std::vector<std::uint64_t> revisions{0, 0};  // after each height

 private:
  static constexpr std::uint64_t kBlockMicroseconds = 20'000;

  std::uint64_t ttl_ms() { return 20 * prng.between(5, 15); }
  std::string value() { return std::string(prng.below(3), static_cast<char>('1' + prng.below(2))); }

  std::string command() {
    if (further_command && prng.chance(2, 3))
      return further_command(*this, sequence_ = sequence_.next());
    const std::string one = key();
    std::string bytes = value();
    const Revision near(prng.below(model.revision() + 3));
    kv::Operation operation = kv::Put{one, bytes};
    const std::uint64_t what = prng.below(50);
    if (what < 20) operation = kv::Transaction{bytes = transaction(true), prng.chance(1, 8)};
    if (what == 20 || what == 21) operation = kv::Remove{one, what == 20 ? Revision(0) : near};
    if (what == 22) operation = kv::Put{one, bytes, prng.chance(1, 2) ? Revision(0) : near};
    if (what == 23) operation = kv::Read{one};
    if (what == 24) operation = kv::RaiseRevision{near.plus(3)};
    if (what == 25) operation = kv::Put{"\xffpaxledger/other", bytes};
    if (what >= 26 && what < 31) operation = kv::GrantLease(ttl_ms());
    if (what >= 31 && what < 35)
      operation = kv::RenewLeases(bytes = kv::encode_lease_ids(std::array{lease(), lease()}));
    if (what == 35) operation = kv::RevokeLease(lease());
    if (what == 36) {
      const LeaseId id(prng.chance(1, 4) ? UINT64_MAX - prng.below(2)
                                         : 1 + near.value() + prng.below(6));
      operation = kv::GrantLease(ttl_ms(), bytes = kv::encode_lease_ids({&id, 1}));
    }
    if (what == 37) operation = kv::Compact{near.plus(prng.below(3))};
    if (what >= 38 && what < 44) {
      const auto amount = static_cast<std::int64_t>(prng.below(40)) - 20;
      const bool is_recent = what > 39 && !model.changes().empty();  // and may have a lease
      operation = kv::Increment{is_recent ? model.changes().back().key : one,
                                what == 43 ? INT64_MAX : amount};
    }
    sequence_ = sequence_.next();
    std::string encoded = kv::encode_command({operation, SessionId(1), sequence_});
    if (!kv::only_reads(operation)) sent_.push_back(encoded);
    return encoded;
  }

  engine::AppliedState::Applied append(const std::vector<std::string>& commands) {
    std::string ops;
    for (const std::string& each : commands) append_sized(ops, each);
    blocks.push_back(chain_.extend(SharedBytes(ops), {commands.begin(), commands.end()},
                                   {Timestamp(1000 * (blocks.size() + 1)), Round(1), NodeId(1),
                                    kBlockMicroseconds * blocks.size()},
                                   0, 0));
    return *state.apply_block(blocks.back());
  }

  ledger::Chain chain_{kCluster};
  Sequence sequence_;
  std::vector<std::string> sent_;
};

}  // namespace paxledger
