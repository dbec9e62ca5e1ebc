// A client that does everything with topics, in any order. MessageList
// (sim/checks/message_list.hpp) judges what comes of it.
//
// It has two topics. One changes its retention, and is purged and deleted. The other keeps the
// default retention, so its backlog and its dead letters outlive all prunes and lost disks.
#pragma once

#include <string>
#include <vector>

#include "base/prng.hpp"
#include "sim/plan/profile.hpp"
#include "sim/run/topic_commands.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

// It sends each command once, and forgets one that has no answer.
class TopicUser {
 public:
  TopicUser(const WorkProfile& work, Prng prng)
      : work_(work), prng_(prng), is_done_(work.topic_commands == 0) {}

  // With `finishing`, it only deletes the marks of deleted groups, whose leases would outlast the
  // run.
  void wake(World& world, bool finishing);
  // Returns whether the request was its own.
  bool answered(const Answered& answered);
  [[nodiscard]] bool is_done() const { return is_done_; }

 private:
  // What a take has given. It stays here after its settlement, so that late ones follow.
  struct Batch {
    std::string group;  // its prefix
    kv::NumberRange numbers;
    Revision token;
    LeaseId lease;
  };

  // Each of these returns an encoded command.
  [[nodiscard]] std::string draw_command(const AgreedHistory& history);
  [[nodiscard]] std::string publish(const kv::TopicKeys& topic);
  [[nodiscard]] std::string publish_large(const kv::TopicKeys& topic, const Model& model);
  [[nodiscard]] std::string take(const kv::GroupKeys& group, const Model& model);
  [[nodiscard]] std::string settle();
  [[nodiscard]] std::string acknowledge(const kv::TopicKeys& topic);
  [[nodiscard]] std::string edit_group(const kv::GroupKeys& group, std::uint64_t number);
  [[nodiscard]] std::string edit_topic(std::uint64_t number);
  [[nodiscard]] std::string edit_readers(const kv::TopicKeys& topic, std::uint64_t number);
  [[nodiscard]] std::string clean_up() const;
  [[nodiscard]] std::string encode(const kv::Operation& operation) const;

  [[nodiscard]] std::string draw_value();
  [[nodiscard]] const Batch& draw_batch();
  [[nodiscard]] kv::Settlement draw_part_of(const Batch& batch);
  void learn(const kv::Command& command, const kv::CommandResult& result);

  WorkProfile work_;
  Prng prng_;
  TopicCommands form_{kVersionMin};  // of the command under way
  SessionId session_;
  Sequence sequence_;
  std::string command_;
  RequestKey request_;
  std::uint64_t sent_ = 0;
  std::uint64_t values_ = 0;
  LeaseId lease_;
  std::vector<Batch> batches_;
  bool cleans_up_ = false;
  bool is_done_;
};

}  // namespace paxledger::sim
