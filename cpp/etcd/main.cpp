// paxledger-etcd, which `paxledger etcd` starts: serves etcd's API for a cluster.
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <thread>

#include "config/argument_checks.hpp"
#include "config/quantities.hpp"
#include "etcd/server/server.hpp"
#include "etcd/service/front.hpp"
#include "net/input_file.hpp"
#include "net/sockets/curve.hpp"
#include "terminal/cluster_options.hpp"
#include "terminal/options.hpp"
#include "terminal/streams.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::uint16_t kEtcdPort = 2379;
constexpr Duration kRequestTime = std::chrono::seconds(7);  // as etcd's
constexpr Duration kDrainTime = std::chrono::seconds(3);

struct Flags {
  terminal::CommonOptions common;
  std::string listen = "127.0.0.1:2379";
  std::vector<std::string> advertised;
  TlsOptions tls;
  Duration progress_interval = std::chrono::minutes(10);
  bool describes = false;
  int parent = 0;
};

void add_flags(CLI::App& app, Flags& flags) {
  terminal::add_connection_options(app, flags.common);
  app.get_option("--timeout")
      ->description("How long to wait for an answer [" + config::format_duration(kRequestTime) +
                    "]");
  app.add_option("--listen", flags.listen,
                 "Address for clients of etcd; off loopback it needs TLS and client certificates")
      ->type_name("HOST:PORT")
      ->capture_default_str();
  app.add_option("--advertise-client-urls", flags.advertised,
                 "The URLs of all fronts, for the member list; by default its own")
      ->type_name("URL,…")
      ->delimiter(',');
  terminal::add_path(app, "--cert-file", flags.tls.cert_file, "Certificate of the front");
  terminal::add_path(app, "--key-file", flags.tls.key_file, "Its private key");
  terminal::add_path(app, "--trusted-ca-file", flags.tls.trusted_ca_file,
                     "Authorities that sign the certificates of clients");
  app.add_flag("--client-cert-auth", flags.tls.client_cert_auth,
               "Demand a certificate of each client");
  terminal::add_path(app, "--client-crl-file", flags.tls.client_crl_file,
                     "Revoked certificates of clients");
  terminal::add_duration(
      app, "--watch-progress-notify-interval", flags.progress_interval,
      "How often a quiet watch hears of the revision, if it asks for that; default 10min");
  app.add_flag("--describe-api", flags.describes)->group("");
  app.add_option("--die-with-parent", flags.parent)->group("");
}

void log_line(const std::string& line) {
  std::fprintf(stderr, "paxledger etcd: %s\n", printable(line, 1024).c_str());
}

Error bad_flag(std::string_view flag, const std::string& reason) {
  return {ErrorCode::configuration, std::string(flag) + ": " + reason};
}

Result<FrontOptions> front_options(const Flags& flags, const net::Address& address,
                                   const client::Options& cluster) {
  if (flags.progress_interval < std::chrono::milliseconds(100)) {
    return bad_flag("--watch-progress-notify-interval", "it must be at least 100ms");
  }
  for (const std::string& url : flags.advertised) {
    const std::size_t scheme = url.starts_with("https://") ? 8 : url.starts_with("http://") ? 7 : 0;
    if (scheme == 0 || !net::parse_address(url.substr(scheme))) {
      return bad_flag("--advertise-client-urls",
                      "expected a URL such as https://db1:2379, found \"" + printable(url) + "\"");
    }
  }
  const auto keys =
      cluster.secret_key.empty() ? net::KeyPair() : net::key_pair_of(cluster.secret_key);
  if (!keys) return keys.error();
  return FrontOptions{keys->public_key,
                      (flags.tls.cert_file.empty() ? "http://" : "https://") + address.text(),
                      flags.advertised, flags.progress_interval, log_line};
}

bool has_piped_file(const terminal::CommonOptions& common) {
  std::error_code missing;
  return common.file == net::kStandardInput || std::filesystem::is_other(common.file, missing);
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
  const auto name = client ? cluster_name_in((*client)->admin("status").get()) : client.error();
  return name && *name != used.cluster_name;
}

// Returns a descriptor that is readable after SIGINT or SIGTERM. Nobody reads it, so the signal
// stays pending, also across start_anew(). Precondition: there is no other thread yet.
int block_end_signals() {
  sigset_t signals{};
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return ::signalfd(-1, &signals, SFD_CLOEXEC);
}

// A new process image has nothing of the old cluster, but the same pid for `up` and for services.
[[noreturn]] void start_anew(const Flags& flags, char** arguments) {
  std::error_code unknown;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", unknown);
  if (!has_piped_file(flags.common)) ::execv(program.c_str(), arguments);
  log_line("cannot read its configuration or its program again; start the front anew");
  std::_Exit(static_cast<int>(terminal::ExitCode::other));
}

// Returns only an error.
Error run_front(const Flags& flags, char** arguments) {
  const auto address = net::parse_address(flags.listen, kEtcdPort);
  if (!address) return bad_flag("--listen", address.error().message);
  auto named = terminal::find_cluster(flags.common);
  if (!named) return named.error();
  client::Options& cluster = named->options;
  if (flags.common.timeout == Duration::zero()) cluster.deadline = kRequestTime;
  // The server limits the calls, and is fair about it.
  const ServerLimits limits;
  cluster.outstanding_max = 2 * (limits.calls + 2 * limits.lasting_calls +
                                 3 * limits.connections * limits.reserved_calls);
  auto options = front_options(flags, *address, cluster);
  if (!options) return options.error();

  const int signals = block_end_signals();
  if (signals < 0) return {ErrorCode::io, "cannot wait for signals: no descriptor is free"};
  Loop loop;
  Server* listening = nullptr;
  const auto stop = [&] { listening->drain(kDrainTime, [&] { loop.stop(); }); };
  bool is_told_to_end = false;
  options->is_replaced = [&](const client::Options& used) {
    return is_replaced(flags.common, used);
  };
  options->on_replaced = [&] {
    log_line("the cluster or the user was replaced; restarting");
    loop.post(stop);
  };
  const auto client = client::Client::connect(cluster);
  if (!client) return client.error();
  Front front(loop, **client, *options);
  const auto server =
      Server::listen(loop, front, {.address = *address, .tls = flags.tls, .log = log_line});
  if (!server) return server.error();
  listening = server->get();
  log_line("serves " + options->own_url);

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
  if (!is_told_to_end) start_anew(flags, arguments);
  // Coroutines still wait for the loop, and hold parts of the front.
  std::_Exit(EXIT_SUCCESS);
}

}  // namespace
}  // namespace paxledger::etcd

int main(int argc, char** argv) {
  using namespace paxledger;
  terminal::occupy_standard_descriptors();
  CLI::App app("Serve etcd's API, for programs that were written for etcd", "paxledger etcd");
  etcd::Flags flags;
  etcd::add_flags(app, flags);
  config::check_arguments(app, {});
  try {
    app.parse(config::parser_input({argv + 1, argv + argc}, {}));
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : static_cast<int>(terminal::ExitCode::usage);
  }
  if (flags.describes) return std::fputs(etcd::describe_api().c_str(), stdout) < 0 ? 1 : 0;
  if (flags.parent != 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != flags.parent) return 0;  // it has ended already
  }
  return static_cast<int>(terminal::report(flags.common, etcd::run_front(flags, argv)));
}
