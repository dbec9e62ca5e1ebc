// zeromq: the front for ZeroMQ programs (servers/zeromq/front.hpp), in the foreground.
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>

#include "base/logging/log.hpp"
#include "cmdline/terminal/cluster_options.hpp"
#include "cmdline/terminal/end_signals.hpp"
#include "cmdline/terminal/local_users_option.hpp"
#include "core/ledger/sha256.hpp"
#include "network/config/quantities.hpp"
#include "network/net/polling/descriptors.hpp"
#include "operations/local_cluster/companions/zeromq_user.hpp"
#include "servers/zeromq/front.hpp"
#include "tools/cli/commands.hpp"

namespace paxledger::cli {
namespace {

struct ZeromqArguments {
  config::ZeromqEntryText entry;
  std::string http;
  std::string token_file;
  std::string journal;
  std::string journal_size;
  std::vector<std::string> local_users;
  Duration worker_timeout{};  // for entries that name none; 0 for no limit
  std::int32_t parent = 0;
};

Result<config::Configuration> read_as_front_user(const CommonOptions& options) {
  ASSIGN_OR_RETURN(configuration, terminal::read_configuration(options));
  return local_cluster::zeromq_credentials(configuration);
}

Result<zeromq::FrontOptions> front_of_options(const ZeromqArguments& arguments) {
  std::error_code ignored;
  ASSIGN_OR_RETURN(entry, arguments.entry.parse(config::ZeromqEntryText::Source::options,
                                                std::filesystem::current_path(ignored)));
  ASSIGN_OR_RETURN(monitor,
                   zeromq::MonitorOptions::of_options(arguments.http, arguments.token_file));
  return zeromq::FrontOptions{.entries = {entry}, .monitor = monitor};
}

Result<zeromq::FrontOptions> front_of_file(const CommonOptions& options,
                                           const ZeromqArguments& arguments) {
  RETURN_IF_ERROR(check_is_file(options));
  ASSIGN_OR_RETURN(configuration, terminal::read_configuration(options));
  zeromq::FrontOptions front{.entries = config::zeromq_entries_here(configuration),
                             .lock_folder = configuration.data_dir,
                             .journal = {.dir = configuration.zeromq.journal_dir,
                                         .bytes_max = configuration.zeromq.journal_bytes,
                                         .reserve = configuration.service.disk_reserve}};
  // The credentials of a user have no data folder of their own.
  if (front.journal.dir.empty() && configuration.secret_key.empty())
    front.journal.dir = configuration.data_dir / "zeromq-journal";
  ASSIGN_OR_RETURN(monitor, zeromq::MonitorOptions::of_cluster(configuration));
  front.monitor = monitor;
  if (!arguments.http.empty()) {
    ASSIGN_OR_RETURN(own, zeromq::MonitorOptions::of_options(arguments.http, arguments.token_file));
    front.monitor.http = own.http;
    if (!arguments.token_file.empty()) front.monitor.token = own.token;
  }
  return front;
}

// A front stores every journal in its folder, so fronts share one only if they have the same
// cluster and rights. The name of the cluster would not do, because a restore changes it.
Result<std::filesystem::path> journal_in_state_home(const CommonOptions& options,
                                                    const terminal::NamedCluster& cluster,
                                                    const std::string& topic) {
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
    return std::filesystem::path(value != nullptr ? value : "");
  };
  std::filesystem::path home = variable("XDG_STATE_HOME");
  if (!home.is_absolute()) home = variable("HOME") / ".local/state";
  if (!home.is_absolute()) {
    return Error{ErrorCode::configuration,
                 "the front needs a folder for its journal, and HOME is not set; name one with "
                 "--journal"};
  }
  const bool has_file = cluster.configuration && !terminal::is_piped(options);
  const std::string source =
      has_file ? cluster.configuration->file.string() : std::ranges::min(cluster.options.endpoints);
  const std::string name = to_hex(ledger::sha256({source, "#", topic}).view().substr(0, 8));
  return home / "paxledger" / ("zeromq-journal-" + name);
}

Result<zeromq::FrontOptions> read_front(const CommonOptions& options,
                                        const ZeromqArguments& arguments) {
  const bool has_own_entry = arguments.entry.topic.has_value();
  ASSIGN_OR_RETURN(front,
                   has_own_entry ? front_of_options(arguments) : front_of_file(options, arguments));
  for (config::ZeromqEntry& entry : front.entries) {
    if (entry.worker_timeout || arguments.worker_timeout == Duration::zero()) continue;
    entry.worker_timeout = arguments.worker_timeout;
  }
  ASSIGN_OR_RETURN(cluster,
                   terminal::find_cluster(
                       options, has_own_entry ? terminal::read_configuration : read_as_front_user));
  ASSIGN_OR_RETURN(users, terminal::chosen_local_users(arguments.local_users, cluster.local_users));
  front.local_users = std::move(users);
  front.cluster = cluster.options;

  if (!arguments.journal.empty()) front.journal.dir = std::filesystem::absolute(arguments.journal);
  if (front.journal.dir.empty()) {
    ASSIGN_OR_RETURN(dir,
                     journal_in_state_home(options, cluster, arguments.entry.topic.value_or("")));
    front.journal.dir = std::move(dir);
  }
  if (!arguments.journal_size.empty()) {
    ASSIGN_OR_RETURN(bytes, config::parse_size(arguments.journal_size));
    front.journal.bytes_max = bytes;
  }
  return front;
}

Result<ExitCode> run_zeromq(const CommonOptions& options, const ZeromqArguments& arguments) {
  EndSignals ends;
  std::signal(SIGHUP, SIG_DFL);  // A reload must also work under nohup.
  EndSignals reloads({SIGHUP});
  if (arguments.parent != 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != arguments.parent) return ExitCode::ok;  // The parent has already ended.
  }
  RETURN_IF_ERROR(net::raise_descriptor_limit());
  ASSIGN_OR_RETURN(front, read_front(options, arguments));
  if (front.entries.empty() && zeromq::JournalFolder::list(front.journal.dir).empty()) {
    return Error{ErrorCode::configuration,
                 (options.file.empty() ? "cluster.yaml" : options.file) +
                     " has no `zeromq` entry for this machine; add one, or name a topic, as in "
                     "`paxledger zeromq scans --bind tcp://127.0.0.1:5577`"};
  }
  const auto read_again = [&]() -> Result<zeromq::FrontOptions> {
    if (!terminal::is_piped(options)) return read_front(options, arguments);
    return Error{ErrorCode::configuration, "they came from a pipe, which cannot be read again"};
  };
  const auto next_order = [&] {
    if (ends.arrived() != 0) return zeromq::Order::stop;
    return reloads.take() != 0 ? zeromq::Order::reload : zeromq::Order::none;
  };

  logging::start("paxledger", "%Y-%m-%dT%H:%M:%S.%e%z zeromq: %v", "info");
  const Result<void> served = zeromq::serve(std::move(front), read_again, next_order);
  logging::flush();
  if (!served) return served.error();
  return ExitCode::ok;
}

std::string problem_of_journal_size(std::string_view text) {
  const Result<std::uint64_t> bytes = config::parse_size(text);
  if (!bytes) return bytes.error().message;
  return *bytes >= std::uint64_t{1} << 20 ? "" : "the journal needs at least 1MiB";
}

std::string problem_of_since(std::string_view text) {
  if (text == "all") return {};
  if (text.ends_with(" ago")) text.remove_suffix(4);
  const Result<Duration> duration = config::parse_duration(text);
  return duration ? std::string() : duration.error().message;
}

void add_entry_options(Command& command, config::ZeromqEntryText& entry) {
  command.option("topic", entry.topic, "Serve this topic, instead of the entries of cluster.yaml");
  const auto add = [&](std::string_view name, auto& value, std::string_view help) -> Option& {
    return command.option(name, value, help).needs("topic");
  };
  add("--bind", entry.bind, "Listen at tcp://HOST:PORT or ipc://PATH").shown_as("ADDRESS");
  add("--connect", entry.connect, "Connect to a program that binds").shown_as("ADDRESS");
  add("--group", entry.group, "PULL and REP sockets share the messages as this group");
  add("--subscriber", entry.subscriber, "A SUB socket continues at this name's stored place");
  add("--since", entry.since, "A SUB socket without a place begins so far back: 10m, or all")
      .shown_as("DURATION")
      .check(problem_of_since);
  add("--resend", entry.resend, "After a reader has gone, send this many of its messages again")
      .shown_as("COUNT");
  add("--side", entry.side, "With `workers`, DEALER and ROUTER sockets get the requests");
  add("--curve-secret", entry.curve_secret, "Use CURVE, with this secret key").path();
  add("--curve-clients", entry.curve_clients, "Admit the public keys in this file or folder")
      .path();
  add("--curve-server", entry.curve_server, "Be the CURVE client of the program with this key")
      .path();
  add("--curve-socket", entry.curve_socket, "The socket type of that program").shown_as("TYPE");
  add("--insecure", entry.insecure, "Allow an address off loopback, which has no authentication");
}

}  // namespace

void add_zeromq_command(CommandLine& line) {
  const auto arguments = std::make_shared<ZeromqArguments>();
  Command& command = line.add("zeromq", "Serve ZeroMQ programs from topics, in the foreground",
                              run_zeromq, arguments);
  add_entry_options(command, arguments->entry);
  command.option("--worker-timeout", arguments->worker_timeout,
                 "Disconnect a worker that has not replied within this time");
  command.option("--journal", arguments->journal, "Keep messages that wait for the cluster here")
      .path()
      .shown_as("DIR");
  command.option("--journal-size", arguments->journal_size, "The bound of that journal")
      .shown_as("SIZE")
      .check(problem_of_journal_size);
  terminal::add_local_users_option(command, arguments->local_users);
  command.option("--http", arguments->http, "Serve /status and /metrics here")
      .shown_as("HOST:PORT");
  command.option("--http-token-file", arguments->token_file, "The token that those pages need")
      .path()
      .needs("--http");
  command.option("--die-with-parent", arguments->parent, "End with this process").hidden();
  command.example("Serve the entries of cluster.yaml", "paxledger zeromq");
  command.example("Serve one topic on a machine without a node",
                  "paxledger zeromq -f app.credentials scans --bind tcp://127.0.0.1:5577");
}

}  // namespace paxledger::cli
