// The topic `t` with the group `g`, a ledger with one command in each block, and a leader's care
// for leases and timers. It uses the commands that clients use at the version of the cluster.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/kv/runs/message_loader.hpp"
#include "core/kv/topics/invariants.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::kv {

class TopicFixture : public testing::Test {
 protected:
  using Action = EditTopic::Action;
  using Verdict = Settlement::Verdict;
  using Texts = std::vector<std::string>;

  explicit TopicFixture(Version version = kVersionMax) : machine(version) {
    edit(Action::add_group);
  }

  [[nodiscard]] bool has_runs() const { return machine.version() >= kRunsVersion; }

  CommandResult apply(std::string_view bytes) {
    const auto command = parse_command(bytes);
    if (!command) return CommandResult{command.error().code};
    append_sized(blocks.emplace_back(), bytes);
    machine.advance_time(now, Height(blocks.size()), Timestamp(1000 + now.value()));
    const Effect effect = machine.apply(*command);
    std::set<std::string_view> changed;
    for (const Change& change : effect.changes) {
      if (change.is_of_range()) continue;
      const std::string_view key =
          (change.before.get() ? change.before : change.after)->entry().key;
      EXPECT_TRUE(changed.insert(key).second) << key << " has changed twice";
    }
    // Some tests break a topic on purpose, with a plain put or delete.
    if (checks_invariants && !command->as<Put>() && !command->as<Remove>())
      check_invariants(machine.tree(), group.topic);
    return effect.result;
  }
  CommandResult run(const Operation& operation) {
    const Sequence last = std::exchange(machine.sequence, machine.sequence.next());
    return apply(encode_command({operation, machine.session, machine.sequence, last}));
  }
  void pass(std::uint64_t milliseconds) {
    machine.advance_time(now = now.plus(milliseconds * 1000));
    for (int round = 0; !machine.leases().due(now).empty(); ++round) {
      ASSERT_LT(round, 100);
      const LeaseId due = machine.leases().due(now).front();
      apply(TendTopic::command_for(machine.tree(), machine.leases(), due, now)
                .value_or(leader_command(ExpireLeases{encode_lease_ids({&due, 1})}))
                .view());
    }
    if (!machine.has_session(machine.session)) machine.open();
  }

  CommandResult publish(const Texts& values, Publication message = {},
                        const std::string& transaction = {}) {
    if (message.topic.empty()) message.topic = group.topic.prefix;
    AppendWriter append;
    std::string body = transaction;
    for (const std::string& value : values) {
      message.value = value;
      append.add(message);
      append_publication(body, message);
    }
    if (has_runs()) return run(Append{append.encode(transaction)});
    return run(Publish{body, transaction.size()});
  }
  CommandResult edit(Action action, std::uint64_t first = 0, std::uint64_t second = 0) {
    const std::string& prefix = action < Action::retain ? group.prefix : group.topic.prefix;
    return run(EditTopic{{prefix, EditTopic::Edit{action, first, second}.encode()}});
  }

  // With a new lease of a second. Each as "value/attempt".
  Texts take(Take::Request request = {.count = 1000}) {
    request.lease = lease = decode_lease_ids(run(GrantLease(1000)).value.view()).at(0);
    const std::string body = request.encode();
    Texts texts;
    for (bool has_more = true; has_more && texts.empty();) {
      const CommandResult result =
          has_runs() ? run(Take{{group.prefix, body}}) : run(TakeKeys{{group.prefix, body}});
      if (result.code != ErrorCode::ok) return {std::string(result.value.view())};
      const auto add = [&](Revision number, std::uint64_t attempt, const std::string& value) {
        held[value] = {.message = number, .token = result.revision, .lease = lease};
        texts.push_back(value + "/" + std::to_string(attempt));
      };
      if (!has_runs()) {
        for (const auto& each : TakeKeys::Taken::of(result.value.view()).messages)
          add(each.number, each.attempt, std::string(each.value));
        break;
      }
      const auto taken = Take::Taken::of(result.value.view());
      for (const Take::Given& given : taken.given) {
        Revision number = given.numbers.first;
        for (const std::string& value : kept(given.numbers))
          add(std::exchange(number, number.next()), given.attempt, value);
      }
      has_more = taken.has_more && !taken.is_held_back;
    }
    return texts;
  }
  // Settles this message and `further` ones after it. Returns whether all were still held.
  bool settle(const std::string& value, Verdict verdict = Verdict::done, std::uint64_t delay_ms = 0,
              std::uint32_t further = 0) {
    std::string list;
    const Settlement& its = held.at(value);
    Settlement{verdict, its.message, its.token, its.lease, delay_ms, "\"bad\"", further}.append_to(
        list);
    return run(Settle{{group.prefix, list}}).value.empty();
  }

  // Reads the kept messages of a run list, by default of the topic, from their blocks.
  [[nodiscard]] Texts kept(NumberRange range = kAllNumbers, std::string list = {}) const {
    if (list.empty()) list = group.topic.prefix;
    MessageLoader loader([this](Height height) -> Result<SharedBytes> {
      return SharedBytes::copy_of(blocks.at(height.value() - 1));
    });
    Texts values;
    for (const kv::Run& each : RunList(machine.tree(), list).runs_in(range, UINT64_MAX)) {
      const auto loaded = loader.load(list, each);
      if (!loaded) return {loaded.error().message};
      for (const StoredMessage& message : *loaded) values.emplace_back(message.value);
    }
    return values;
  }
  [[nodiscard]] TopicStatus status() const { return machine.topics({}).topics.at(0); }
  [[nodiscard]] std::uint64_t count_keys(const std::string& prefix) const {
    return machine.tree().totals(KeyRange::of_prefix(prefix)).keys;
  }

  VersionedMachine machine;
  std::vector<std::string> blocks;  // the ops of block 1 come first
  bool checks_invariants = true;
  ClusterTime now;
  GroupKeys group{TopicKeys("t"), "g"};
  LeaseId lease;
  std::map<std::string, Settlement> held;
};

}  // namespace paxledger::kv
