// The commands with which a client publishes and takes at one cluster version: those of the form
// with keys below version 6, as a program of 0.6.0 sends them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/kv/commands/command.hpp"

namespace paxledger::sim {

class TopicCommands {
 public:
  explicit TopicCommands(Version cluster) : has_runs_(cluster >= kv::kRunsVersion) {}

  [[nodiscard]] bool has_runs() const { return has_runs_; }
  // Returns the body for publish().
  [[nodiscard]] std::string encode(const std::vector<kv::Publication>& messages) const;
  // The commands do not own their bytes.
  [[nodiscard]] kv::Operation publish(std::string_view body) const;
  [[nodiscard]] kv::Operation take(std::string_view group, std::string_view request) const;
  // Decodes the result of take(), without the bytes of the messages.
  [[nodiscard]] kv::Take::Taken taken(const kv::CommandResult& result) const;

 private:
  bool has_runs_;
};

}  // namespace paxledger::sim
