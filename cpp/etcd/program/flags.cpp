#include "etcd/program/flags.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "config/argument_checks.hpp"
#include "config/quantities.hpp"
#include "etcd/api/codec.hpp"
#include "terminal/options.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::uint16_t kEtcdPort = 2379;

// They are about consensus, storage and logs, which are the business of the nodes.
constexpr const char* kIgnoredOptions[] = {"data-dir",
                                           "wal-dir",
                                           "snapshot-count",
                                           "heartbeat-interval",
                                           "election-timeout",
                                           "listen-peer-urls",
                                           "initial-advertise-peer-urls",
                                           "initial-cluster",
                                           "initial-cluster-state",
                                           "initial-cluster-token",
                                           "peer-cert-file",
                                           "peer-key-file",
                                           "peer-trusted-ca-file",
                                           "peer-client-cert-auth",
                                           "peer-auto-tls",
                                           "auto-compaction-mode",
                                           "auto-compaction-retention",
                                           "quota-backend-bytes",
                                           "feature-gates",
                                           "experimental-initial-corrupt-check",
                                           "metrics",
                                           "log-level",
                                           "log-outputs",
                                           "logger"};
// To ignore one of these would let clients in that etcd refuses.
constexpr std::string_view kRefusedVariables[] = {"ETCD_TLS_MIN_VERSION", "ETCD_CIPHER_SUITES",
                                                  "ETCD_CLIENT_CERT_ALLOWED_HOSTNAME",
                                                  "ETCD_HOST_WHITELIST"};

void add_etcd_flags(CLI::App& app, Flags& flags) {
  const auto add_urls = [&app](const char* name, std::vector<std::string>& urls, const char* text) {
    return app.add_option(name, urls, text)->type_name("URL,…")->delimiter(',');
  };
  FrontOptions& front = flags.front;
  TlsOptions& tls = flags.server.tls;
  add_urls("--listen-client-urls", flags.client_urls, "Instead of --listen")->excludes("--listen");
  add_urls("--listen-metrics-urls", flags.metrics_urls, "For /metrics and the probes alone");
  add_urls("--advertise-client-urls", front.advertised_urls,
           "The URLs of all fronts, for the member list; by default its own");
  app.add_option("--name", flags.name, "The host of this front among those; by default it guesses");
  terminal::add_path(app, "--cert-file", tls.cert_file, "Certificate of the front");
  terminal::add_path(app, "--key-file", tls.key_file, "Its private key");
  terminal::add_path(app, "--trusted-ca-file", tls.trusted_ca_file,
                     "Authorities that sign the certificates of clients");
  app.add_flag("--client-cert-auth", tls.client_cert_auth,
               "Demand a certificate of each client, and take its common name for a user");
  terminal::add_path(app, "--client-crl-file", tls.client_crl_file,
                     "Revoked certificates of clients");
  terminal::add_duration(
      app, "--watch-progress-notify-interval,--experimental-watch-progress-notify-interval",
      front.progress_interval,
      "How often a quiet watch hears of the revision, if it asks for that");
  app.add_option("--max-txn-ops", front.operations_max, "Of each list of a transaction")
      ->check(CLI::Range(std::size_t{2}, std::size_t{UINT32_MAX}).description(""))
      ->capture_default_str();
  app.add_option("--max-request-bytes", front.request_bytes_max, "Of a write; nodes take 2 MiB")
      ->check(CLI::Range(std::size_t{1}, std::size_t{UINT32_MAX}).description(""))
      ->capture_default_str();
  terminal::add_duration(app, "--auth-token-ttl", front.token_ttl,
                         "How long an unused token lasts");
  app.add_option("--bcrypt-cost", front.bcrypt_cost, "Of the hashes of new passwords")
      ->check(CLI::Range(4, 31))
      ->capture_default_str();
}

// Returns those that can be variables too.
std::vector<CLI::Option*> add_flags(CLI::App& app, Flags& flags) {
  terminal::add_connection_options(app, flags.common);
  app.get_option("--timeout")
      ->description("How long to wait for an answer [" + config::format_duration(kRequestTime) +
                    "]");
  app.add_option("--listen", flags.listen,
                 "Address for clients of etcd; off loopback it needs TLS and client certificates")
      ->type_name("HOST:PORT")
      ->capture_default_str();
  app.add_flag("--insecure", flags.server.is_insecure,
               "Serve clients without certificates off loopback too, also over plain HTTP");
  const auto own = std::ssize(app.get_options());
  add_etcd_flags(app, flags);
  std::vector<CLI::Option*> of_etcd = app.get_options();
  of_etcd.erase(of_etcd.begin(), of_etcd.begin() + own);
  app.footer(
      "The options from --listen-client-urls on are etcd's, and can be variables such as "
      "ETCD_NAME.");
  app.option_defaults()->group("");
  for (const char* const name : kIgnoredOptions)
    app.add_option(std::string("--") + name)->expected(0, 1)->take_all();
  app.add_flag("--describe-api", flags.describes);
  // For `paxledger up`.
  app.add_option("--die-with-parent", flags.parent);
  app.add_option("--member-url", flags.front.own_url);
  app.add_flag("--ignore-environment");
  return of_etcd;
}

// The variables as arguments, but for options that were given.
std::vector<std::string> environment_arguments(const CLI::App& app,
                                               const std::vector<CLI::Option*>& of_etcd) {
  std::vector<std::string> arguments;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string_view line = *each;
    const std::string variable(line.substr(0, line.find('=')));
    if (!variable.starts_with("ETCD_") || line.size() <= variable.size() + 1) continue;
    if (std::ranges::count(kRefusedVariables, variable) != 0) {
      throw CLI::ValidationError(variable,
                                 "the front lacks this restriction; unset it to go without");
    }
    std::string name = "--" + lower_ascii(variable.substr(variable.find('_') + 1));
    std::ranges::replace(name, '_', '-');
    const CLI::Option* const option = app.get_option_no_throw(name);
    const bool is_used = std::ranges::count(of_etcd, option) != 0 && option->count() == 0 &&
                         (name != "--listen-client-urls" || app.count("--listen") == 0);
    log_line((is_used ? "uses " : "ignores ") + variable);
    if (is_used) arguments.push_back(name.append(line.substr(variable.size())));
  }
  return arguments;
}

Error bad_flag(std::string_view flag, const std::string& reason) {
  return {ErrorCode::configuration, std::string(flag) + ": " + reason};
}

Result<Listener> parse_url(std::string_view flag, const std::string& url) {
  const bool has_tls = url.starts_with("https://");
  if (has_tls || url.starts_with("http://")) {
    const auto address = net::parse_address(url.substr(url.find("//") + 2));
    if (address) return Listener{*address, has_tls, flag == "--listen-metrics-urls"};
  }
  return bad_flag(flag,
                  "expected a URL such as https://db1:2379, found \"" + printable(url) + "\"");
}

Result<void> add_urls(std::vector<Listener>& all, std::string_view flag,
                      const std::vector<std::string>& urls) {
  for (const std::string& url : urls) {
    const auto listener = parse_url(flag, url);
    if (!listener) return listener.error();
    all.push_back(*listener);
  }
  return {};
}

// Each test narrows the choice, if some URL passes it. Only the last one asks the name server.
std::string find_own_url(const Flags& flags) {
  using Test = std::function<bool(const net::Address&)>;
  const auto is_called = [](const std::string& name) {
    return [name](const net::Address& each) { return (each.host + '.').starts_with(name + '.'); };
  };
  const auto is_listener = [&flags](bool by_port) {
    return [&flags, by_port](const net::Address& each) {
      return std::ranges::any_of(flags.server.listeners, [&](const Listener& own) {
        return by_port ? own.address.port == each.port : own.address == each;
      });
    };
  };
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  std::vector<std::string> urls = flags.front.advertised_urls;
  for (const Test& test : std::initializer_list<Test>{
           is_called(lower_ascii(flags.name)), is_listener(false), is_listener(true),
           is_called(lower_ascii(host.data())),
           [](const net::Address& each) { return net::resolve_local(each).ok(); }}) {
    if (urls.size() == 1) break;
    std::vector<std::string> passed = urls;
    std::erase_if(passed,
                  [&](const std::string& url) { return !test(parse_url({}, url)->address); });
    if (!passed.empty()) urls = std::move(passed);
  }
  if (urls.size() > 1) log_line("takes " + urls[0] + " for its own URL; --name can correct that");
  return urls.empty() ? flags.server.listeners[0].url() : urls[0];
}

}  // namespace

void log_line(const std::string& line) {
  std::fprintf(stderr, "paxledger etcd: %s\n", printable(line, 1024).c_str());
}

void parse_flags(CLI::App& app, Flags& flags, std::vector<std::string> arguments) {
  const auto of_etcd = add_flags(app, flags);
  config::check_arguments(app, {});
  app.parse(config::parser_input(arguments, {}));
  if (app.count("--ignore-environment") == 0) {
    std::ranges::copy(environment_arguments(app, of_etcd),
                      std::inserter(arguments, arguments.begin()));
    app.parse(config::parser_input(arguments, {}));
  }
  for (const std::string name : kIgnoredOptions) {
    if (app.count("--" + name) != 0) log_line("ignores --" + name);
  }
}

Result<void> settle(Flags& flags) {
  constexpr std::size_t kGrpcSpareBytes = std::size_t{512} << 10;
  FrontOptions& front = flags.front;
  ServerOptions& server = flags.server;
  if (front.progress_interval < std::chrono::milliseconds(100)) {
    return bad_flag("--watch-progress-notify-interval", "it must be at least 100ms");
  }
  if (front.token_ttl < std::chrono::seconds(1))
    return bad_flag("--auth-token-ttl", "it must be at least 1s");
  if (flags.client_urls.empty()) {
    const auto address = net::parse_address(flags.listen, kEtcdPort);
    if (!address) return bad_flag("--listen", address.error().message);
    server.listeners.push_back({*address, !server.tls.cert_file.empty()});
  }
  std::vector<Listener> advertised;
  auto done = add_urls(server.listeners, "--listen-client-urls", flags.client_urls);
  if (done) done = add_urls(server.listeners, "--listen-metrics-urls", flags.metrics_urls);
  if (done) done = add_urls(advertised, "--advertise-client-urls", front.advertised_urls);
  if (!done) return done;
  if (front.own_url.empty()) front.own_url = find_own_url(flags);

  if (front.request_bytes_max > kv::kValueBytesMax) {
    log_line("warning: --max-request-bytes counts as 2 MiB, which is the limit of the nodes");
    front.request_bytes_max = kv::kValueBytesMax;
  }
  if (front.operations_max > kElementsMax)
    log_line("warning: despite --max-txn-ops, a transaction has at most 16384 parts in all");
  server.limits.message_bytes = front.request_bytes_max + kGrpcSpareBytes;
  front.certificates_name_users = server.tls.client_cert_auth;
  front.log = server.log = log_line;
  return {};
}

}  // namespace paxledger::etcd
