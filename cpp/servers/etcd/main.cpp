// paxledger-etcd, which `paxledger etcd` starts: serves etcd's API for a cluster.
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "base/logging/log.hpp"
#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "cmdline/terminal/cluster_options.hpp"
#include "cmdline/terminal/streams.hpp"
#include "network/config/etcd_auth_file.hpp"
#include "network/net/service_manager.hpp"
#include "network/net/sockets/curve.hpp"
#include "servers/etcd/program/flags.hpp"
#include "servers/etcd/program/member_nodes.hpp"
#include "servers/etcd/program/setup.hpp"
#include "servers/etcd/server/server.hpp"
#include "servers/etcd/service/front.hpp"

namespace paxledger::etcd {
namespace {

constexpr Duration kDrainTime = std::chrono::seconds(3);

bool has_piped_file(const terminal::CommonOptions& common) {
  std::error_code missing;
  return common.file == os::kStandardInput || std::filesystem::is_other(common.file, missing);
}

// A file says which cluster is meant. Without one that can be read again, the nodes do.
bool is_replaced(const terminal::CommonOptions& common, const client::Options& used) {
  if (common.file.empty() ? common.endpoints.empty() : !has_piped_file(common)) {
    const auto named = terminal::find_cluster(common);
    return named &&
           (named->options.cluster != used.cluster || named->options.secret_key != used.secret_key);
  }
  if (!used.cluster) return false;  // the backend finds that out
  client::Options any = used;
  any.cluster.reset();
  any.deadline = std::chrono::seconds(1);
  const auto client = client::Client::connect(any);
  if (!client) return false;
  const auto name = cluster_name_in((*client)->admin("status").get());
  return name && *name != used.cluster_name;
}

// Returns an empty path for a front that has no file.
std::filesystem::path auth_record_of(const Flags& flags, const terminal::NamedCluster& named) {
  if (!flags.auth_record.empty()) return flags.auth_record;
  if (!named.configuration || has_piped_file(flags.common)) return {};
  return config::etcd_auth_file_of(named.configuration->file);
}

// Returns a descriptor that is readable after SIGINT or SIGTERM. Nobody reads it, so the signal
// stays pending, also across start_anew(). Precondition: no other thread takes signals.
int block_end_signals() {
  sigset_t signals{};
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return ::signalfd(-1, &signals, SFD_CLOEXEC);
}

// A new process image has nothing of the old cluster, but the same pid for `up` and for services.
[[noreturn]] void start_anew(const Flags& flags, char** given, bool has_seen_auth) {
  std::error_code unknown;
  std::vector<char*> arguments;
  for (char** each = given; *each != nullptr; ++each) arguments.push_back(*each);
  // A front without a record on a disk would forget that it demands authentication.
  std::string requirement = "--require-auth";
  if (has_seen_auth && !flags.front.require_auth &&
      !std::filesystem::exists(flags.front.auth_record, unknown)) {
    arguments.push_back(requirement.data());
  }
  arguments.push_back(nullptr);
  const auto program = std::filesystem::read_symlink("/proc/self/exe", unknown);
  logging::flush();
  if (!has_piped_file(flags.common)) ::execv(program.c_str(), arguments.data());
  logging::critical("cannot read its configuration or its program again; start the front anew");
  logging::flush();
  std::_Exit(static_cast<int>(terminal::ExitCode::other));
}

// Returns only an error.
Error run_front(Flags& flags, char** arguments) {
  RETURN_IF_ERROR(settle(flags));
  ASSIGN_OR_RETURN(named, terminal::find_cluster(flags.common));
  find_member_nodes(flags, named.configuration);
  flags.front.auth_record = auth_record_of(flags, named);
  if (flags.local_users.empty()) flags.server.local_users = named.local_users;
  client::Options& cluster = named.options;
  if (flags.common.timeout == Duration::zero()) cluster.deadline = kRequestTime;
  // The server limits the calls, and is fair about it.
  const ServerLimits& limits = flags.server.limits;
  cluster.outstanding_max = 2 * (limits.calls + 2 * limits.lasting_calls +
                                 3 * limits.connections * limits.reserved_calls);
  ASSIGN_OR_RETURN(
      keys, cluster.secret_key.empty() ? net::KeyPair() : net::key_pair_of(cluster.secret_key));
  flags.front.own_key = keys.public_key;

  const int signals = block_end_signals();
  if (signals < 0) return {ErrorCode::io, "cannot wait for signals: no descriptor is free"};
  Loop loop;
  Server* listening = nullptr;
  const auto stop = [&] { listening->drain(kDrainTime, [&] { loop.stop(); }); };
  bool is_told_to_end = false;
  flags.front.is_replaced = [&](const client::Options& used) {
    return is_replaced(flags.common, used);
  };
  flags.front.on_replaced = [&] {
    log_line("the cluster or the user was replaced; restarting");
    loop.post(stop);
  };
  ASSIGN_OR_RETURN(client, client::Client::connect(cluster));
  Front front(loop, *client, flags.front);
  ASSIGN_OR_RETURN(server, Server::listen(loop, front, flags.server));
  listening = server.get();
  for (const Listener& each : flags.server.listeners)
    log_line((each.is_for_metrics ? "serves metrics at " : "serves ") + each.url());
  net::notify_started();

  std::thread([&] {
    pollfd pending{signals, POLLIN, 0};
    while (::poll(&pending, 1, -1) <= 0) {
    }
    loop.post([&] {
      is_told_to_end = true;
      stop();
    });
  }).detach();
  loop.run();
  front.close();
  if (!is_told_to_end) start_anew(flags, arguments, front.demands_authentication());
  logging::flush();
  // Coroutines still wait for the loop, and hold parts of the front.
  std::_Exit(EXIT_SUCCESS);
}

// Prints the error as every command does, and ends the process even if nobody reads that.
[[noreturn]] void end_with(const Flags& flags, const Error& error) {
  constexpr std::chrono::seconds kReportTimeout{2};
  logging::flush();
  const auto report = std::async(std::launch::async, [&] {
    (void)terminal::report(flags.common, error);
    std::fflush(nullptr);
  });
  (void)report.wait_for(kReportTimeout);
  std::_Exit(static_cast<int>(terminal::exit_code_of(error.code)));
}

}  // namespace
}  // namespace paxledger::etcd

int main(int argc, char** argv) {
  using namespace paxledger;
  terminal::occupy_standard_descriptors();
  etcd::Flags flags;
  if (const auto exit_code = etcd::parse_flags(flags, {argv + 1, argv + argc})) return *exit_code;
  logging::start("paxledger-etcd", "paxledger etcd: %v", "info");
  if (flags.checks) {
    const auto checked = etcd::print_check(flags);
    logging::flush();
    if (checked) return 0;
    return static_cast<int>(terminal::report(flags.common, checked.error()));
  }
  if (flags.describes) return std::fputs(etcd::describe_api().c_str(), stdout) < 0 ? 1 : 0;
  if (flags.parent != 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != flags.parent) return 0;  // it has ended already
  }
  etcd::end_with(flags, etcd::run_front(flags, argv));
}
