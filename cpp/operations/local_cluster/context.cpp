#include "operations/local_cluster/context.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/invariant.hpp"
#include "base/text.hpp"
#include "operations/local_cluster/start_plan.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr auto kPollInterval = std::chrono::milliseconds(10);

}  // namespace

Result<void> check_node(const config::Configuration& configuration, NodeId node) {
  const auto here = configuration.nodes_here();
  if (std::find(here.begin(), here.end(), node) != here.end()) return {};
  const bool is_elsewhere = configuration.find(node) != nullptr;
  return Error{ErrorCode::configuration,
               is_elsewhere
                   ? names({node}) + " is on another machine"
                   : fmt::format("unknown {}: {} has {}", names({node}),
                                 configuration.file.string(), names(configuration.node_ids()))};
}

Context::Context(config::Configuration configuration, Options options)
    : configuration_(std::move(configuration)), options_(std::move(options)) {
  invariant(options_.children != nullptr, "a cluster has a record of its children");
}

void Context::tell(const std::string& line) const {
  if (options_.progress) options_.progress(line);
}

void Context::warn(const std::string& text) const {
  if (options_.warned) return options_.warned(text);
  tell("warning: " + text);
}

void Context::note_unstored(const std::string& text) const {
  if (options_.unstored) return options_.unstored(text);
  tell("warning: " + text);
}

Result<void> Context::sleep() const {
  if (options_.interrupted && options_.interrupted())
    return Error{ErrorCode::shutting_down, "interrupted"};
  std::this_thread::sleep_for(kPollInterval);
  return {};
}

client::Outcome Context::await(std::future<client::Outcome> answer) const {
  while (answer.wait_for(kPollInterval) != std::future_status::ready) {
    if (options_.interrupted && options_.interrupted())
      return {ErrorCode::shutting_down, {}, {}, {}, "interrupted"};
  }
  return answer.get();
}

Result<ControlLock> Context::lock(const char* file, bool wait) const {
  if (configuration_.nodes_here().empty()) {
    return Error{
        ErrorCode::configuration,
        fmt::format(
            "no node of {} is on this machine: the secret keys {} are missing. Put them back. If "
            "they are lost, run `paxledger member replace N` on a machine that still serves, or "
            "`paxledger restore FILE` for a backup. For a new node, `paxledger keygen` makes a key",
            configuration_.file.string(),
            shell_word((configuration_.data_dir / "node-N.key").string()))};
  }
  std::error_code error;
  std::filesystem::create_directories(configuration_.data_dir, error);
  if (error) {
    return Error{ErrorCode::io, fmt::format("cannot create {}: {}",
                                            configuration_.data_dir.string(), error.message())};
  }
  return ControlLock::acquire(configuration_.data_dir / file, wait);
}

}  // namespace paxledger::local_cluster
