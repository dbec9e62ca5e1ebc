// paxledgerd: one node of a cluster.
#include <malloc.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/logging/log.hpp"
#include "base/os/descriptor.hpp"
#include "base/try.hpp"
#include "cmdline/arguments/parser.hpp"
#include "network/config/configuration.hpp"
#include "network/config/memory.hpp"
#include "network/config/run_record.hpp"
#include "network/net/polling/descriptors.hpp"
#include "network/net/service_manager.hpp"
#include "servers/node/clients/admin.hpp"
#include "servers/node/exit_codes.hpp"
#include "servers/node/node.hpp"
#include "servers/node/start_progress.hpp"

namespace {

using namespace paxledger;  // NOLINT: the program, not a header

struct Options {
  std::string config = "cluster.yaml";
  std::string bind;
  std::uint32_t node = 0;
  bool initialise = false;
  std::vector<std::string> faults;
  std::string log_level = "info";
  bool log_heartbeats = false;
  pid_t parent = 0;
};

void declare(arguments::Command& command, Options& options) {
  const auto read_host = [](std::string& text) {
    const auto host = net::parse_host(text);
    if (!host) return text + ": " + host.error().message;
    text = *host == "localhost" ? "127.0.0.1" : *host;
    return std::string();
  };
  command.version = "paxledgerd " PAXLEDGER_VERSION;
  command.option("-f,--config", options.config, "The cluster's configuration");
  command
      .option("-n,--node", options.node,
              "Id of the node to run [the only one whose secret key is here]")
      .positive();
  command
      .option("--bind", options.bind,
              "Listen at this address or name, not at those of the configuration; :: is all")
      .shown_as("HOST")
      .check(read_host);
  command.option("--initialise", options.initialise,
                 "Found a new cluster: all its nodes start with this flag, once. Without it, a "
                 "node with an empty data directory fetches the history from the others");
  command
      .option(
          "--fault", options.faults,
          "A fault that the link to a peer has from the start, as the admin action \"fault\" takes "
          "it, e.g. '{\"peer\": 2, \"drop\": 0.1}'. May be repeated. Needs fault_injection: true")
      .shown_as("JSON");
  command.option("--log-level", options.log_level, "The least important events to log")
      .one_of({"trace", "debug", "info", "warning", "error", "off"});
  command.option("--log-heartbeats", options.log_heartbeats,
                 "With --log-level trace, which logs each message, log heartbeats too");
  command
      .option("--die-with-parent", options.parent,
              "The process that starts this node; when it ends, the node is killed")
      .shown_as("PID");
  command.notes =
      "Exit codes: 0 stopped, 64 wrong command line, 65 data directory refused, 69 port not "
      "available, 74 disk failed, 78 configuration wrong.";
}

// Starts the log, which has one line per event on standard error, with time, level and node.
void open_log(const Options& options) {
  const std::string pattern =
      "%Y-%m-%dT%H:%M:%S.%e %^%-7l%$ node " + std::to_string(options.node) + ": %v";
  logging::start("paxledgerd", pattern, options.log_level);
}

// Turns SIGTERM and SIGINT into a descriptor that the event loop polls. Call it before the node
// starts its threads, so that all inherit the mask.
os::Descriptor stop_descriptor() {
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGTERM);
  ::sigaddset(&signals, SIGINT);
  ::sigprocmask(SIG_BLOCK, &signals, nullptr);
  ::signal(SIGPIPE, SIG_IGN);
  return os::Descriptor(::signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC));
}

storage::OpenMode mode_of(const Options& options) {
  if (options.initialise) return storage::OpenMode::initialise;
  return storage::OpenMode::open;
}

// Returns the faults that the links have from the start. Errors: unauthorized, bad_request.
Result<std::vector<node::FaultRequest>> faults_of(const Options& options,
                                                  const config::Configuration& configuration) {
  std::vector<node::FaultRequest> faults;
  if (options.faults.empty()) return faults;
  if (!configuration.fault_injection) {
    return Error{ErrorCode::unauthorized,
                 "--fault needs fault_injection: true in the configuration"};
  }
  const std::vector<NodeId> peers = configuration.peers_of(NodeId(options.node));
  for (const std::string& text : options.faults) {
    ASSIGN_OR_RETURN(fault, node::parse_fault_request(text, peers));
    if (fault.heal) return Error{ErrorCode::bad_request, "--fault must name a peer"};
    faults.push_back(fault);
  }
  return faults;
}

// Replaces a name by the address that it has on this machine.
Result<void> resolve_own(std::string& host) {
  const net::Address address{host, 0};
  if (host.empty() || !address.is_name()) return {};
  ASSIGN_OR_RETURN(local, net::resolve_local(address));
  host = local.host;
  return {};
}

node::TraceLog trace_log_of(const Options& options) {
  if (options.log_level != "trace") return node::TraceLog::nothing;
  return options.log_heartbeats ? node::TraceLog::with_heartbeats
                                : node::TraceLog::without_heartbeats;
}

// A service starts the node without `paxledger up`, which must still know that it has run. A file
// within data_dir is one that `up` has written, and a record there would vanish with the data.
void record_own_run(const config::Configuration& configuration) {
  std::error_code unknown;
  if (!std::filesystem::equivalent(configuration.file.parent_path(), configuration.data_dir,
                                   unknown)) {
    config::record_run(configuration);
  }
}

// By default, malloc maps each large buffer anew and trims the heap soon after, so each block costs
// page faults. disk/storage/blocks/memory_release.hpp returns the memory once writes are rare.
void keep_buffers_in_the_heap() {
  constexpr int kMebibyte = 1 << 20;
  // NOLINTBEGIN(concurrency-mt-unsafe): there is one thread
  ::mallopt(M_MMAP_THRESHOLD, 8 * kMebibyte);
  ::mallopt(M_TRIM_THRESHOLD, 16 * kMebibyte);
  // NOLINTEND(concurrency-mt-unsafe)
}

int run(Options options) {
  if (options.parent != 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != options.parent) return node::kExitStopped;  // it has ended already
  }
  // Reduce the reserved address space before the log starts its thread.
  if (config::read_memory_limits().process) config::save_address_space();
  keep_buffers_in_the_heap();
  auto configuration = config::read_configuration(options.config);
  if (configuration && options.node == 0 && configuration->nodes_here().size() == 1) {
    options.node = configuration->nodes_here().front().value();
  }
  open_log(options);
  if (!configuration.ok()) {
    logging::critical("{}", configuration.error().message);
    return node::kExitConfiguration;
  }
  for (const auto& warning : configuration->warnings) logging::warn("{}", warning.text);
  if (options.log_heartbeats && options.log_level != "trace") {
    logging::critical("--log-heartbeats needs --log-level trace; add that, or leave it out");
    return node::kExitUsage;
  }
  if (options.node == 0) {
    logging::critical("{} has several nodes on this machine, or none; choose one with --node",
                      options.config);
    return node::kExitUsage;
  }
  configuration->bind = options.bind;
  std::string& own_host = options.bind.empty() ? configuration->listen : configuration->bind;
  if (const auto resolved = resolve_own(own_host); !resolved) {
    logging::critical("cannot listen: {}", resolved.error().message);
    return node::kExitUnavailable;
  }
  const NodeId self(options.node);
  if (configuration->find(self) == nullptr) {
    std::string known;
    for (const NodeId id : configuration->node_ids()) known += " " + std::to_string(id.value());
    logging::critical("{}: found no node {}, expected one of{}", options.config, options.node,
                      known);
    return node::kExitConfiguration;
  }
  const auto faults = faults_of(options, *configuration);
  if (!faults.ok()) {
    logging::critical("{}", faults.error().message);
    return node::kExitUsage;
  }
  if (const auto raised = net::raise_descriptor_limit(); !raised.ok()) {
    logging::critical("{}", raised.error().message);
    return node::kExitConfiguration;
  }
  const os::Descriptor stop = stop_descriptor();
  auto progress = std::make_optional<node::StartProgress>();
  auto started = node::Node::start(*configuration, self, mode_of(options), stop.get(), *faults,
                                   trace_log_of(options));
  progress.reset();
  if (const auto* failure = std::get_if<node::StartFailure>(&started)) {
    logging::critical("{}", failure->message);
    return failure->exit_code;
  }
  record_own_run(*configuration);
  // Report the start without waiting for the peers, whose machines may wait for this one.
  net::notify_started();
  std::get<std::unique_ptr<node::Node>>(started)->run();
  return node::kExitStopped;
}

}  // namespace

int main(int argc, char** argv) {
  Options options;
  arguments::Command program("paxledgerd", "Run one node of a Paxledger cluster");
  declare(program, options);
  const auto parsed = arguments::parse(program, {argv + 1, argv + argc});
  if (!parsed) {
    std::fprintf(stderr, "paxledgerd: %s\n", parsed.error().message.c_str());
    return node::kExitUsage;
  }
  if (!parsed->answer) return run(options);
  std::fputs(parsed->answer->c_str(), stdout);
  return node::kExitStopped;
}
