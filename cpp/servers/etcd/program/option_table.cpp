#include "servers/etcd/program/option_table.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "base/try.hpp"
#include "etcd/api/codec.hpp"
#include "network/config/yaml_section.hpp"
#include "servers/etcd/program/flags.hpp"
#include "servers/etcd/program/option_values.hpp"

namespace paxledger::etcd {
namespace {

using Type = EtcdOption::Type;
using Rows = std::vector<EtcdOption>;

// --- obeyed ---

EtcdOption obeyed(std::string_view name, Type type, std::string_view help,
                  EtcdOption::Apply apply) {
  return {name, type, Verdict::obeyed, help, apply};
}

template <class Target, class Value>
Result<void> store(Target& target, const Result<Value>& parsed) {
  if (!parsed) return parsed.error();
  target = *parsed;
  return {};
}

Result<void> append_urls(std::vector<std::string>& target, std::string_view text) {
  ASSIGN_OR_RETURN(urls, parse_list(text));
  for (const std::string& url : urls) {
    RETURN_IF_ERROR(parse_url(url));
    if (std::ranges::count(target, url) == 0) target.push_back(url);
  }
  return {};
}

Result<void> set_name(const GivenOption& given, Flags& flags) {
  flags.name = given.value;
  return {};
}

Result<void> set_progress_interval(const GivenOption& given, Flags& flags) {
  Duration& interval = flags.front.progress_interval;
  return store(interval, parse_progress_interval(given, interval));
}

Rows listening_options() {
  return {
      obeyed("config-file", Type::path, "The YAML file of etcd", nullptr),
      obeyed("listen-client-urls", Type::urls, "Where to listen, instead of --listen",
             [](const GivenOption& given, Flags& flags) {
               return append_urls(flags.client_urls, given.value);
             }),
      obeyed("listen-client-http-urls", Type::urls,
             "For JSON and the probes; the other URLs then serve only gRPC",
             [](const GivenOption& given, Flags& flags) {
               return append_urls(flags.http_urls, given.value);
             }),
      obeyed("listen-metrics-urls", Type::urls, "For /metrics and the probes alone",
             [](const GivenOption& given, Flags& flags) {
               return append_urls(flags.metrics_urls, given.value);
             }),
      obeyed("advertise-client-urls", Type::urls,
             "The URLs of all fronts, for the member list; by default its own",
             [](const GivenOption& given, Flags& flags) {
               return append_urls(flags.front.advertised_urls, given.value);
             }),
      obeyed("name", Type::text, "The host of this front in the member list; by default it guesses",
             set_name),
      obeyed("enable-grpc-gateway", Type::boolean, "With =false, serve no calls as JSON",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.serves_json, parse_boolean(given.value));
             }),
      obeyed("host-whitelist", Type::list, "The only hosts that requests in plain HTTP may name",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.allowed_hosts, parse_list(given.value));
             }),
  };
}

Rows tls_options() {
  return {
      obeyed("cert-file", Type::path, "Certificate of the front",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.tls.cert_file, parse_path(given.value));
             }),
      obeyed("key-file", Type::path, "Private key of the front",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.tls.key_file, parse_path(given.value));
             }),
      obeyed("trusted-ca-file", Type::path, "Authorities that sign the certificates of clients",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.tls.trusted_ca_file, parse_path(given.value));
             }),
      obeyed("client-cert-auth", Type::boolean,
             "Demand a certificate of each client, and take its common name for a user",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.tls.client_cert_auth, parse_boolean(given.value));
             }),
      obeyed("client-crl-file", Type::path, "Revoked certificates of clients",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.tls.client_crl_file, parse_path(given.value));
             }),
      obeyed("client-cert-allowed-hostname", Type::list,
             "A client's certificate must be valid for one of these hosts",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.tls.allowed_hostnames, parse_list(given.value));
             }),
      // etcd has this one only as a key of its file.
      obeyed("client-cert-allowed-cn", Type::list,
             "A client's certificate must have one of these common names",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.tls.allowed_common_names, parse_list(given.value));
             }),
      obeyed("tls-min-version", Type::text, "TLS1.2 or TLS1.3 [TLS1.2]",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.tls.version_min, parse_tls_version(given.value));
             }),
      obeyed("tls-max-version", Type::text, "TLS1.2 or TLS1.3 [TLS1.3]",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.tls.version_max, parse_tls_version(given.value));
             }),
      obeyed("cipher-suites", Type::list,
             "Suites for TLS 1.2; only those with ECDHE and GCM or CHACHA20 count",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.server.tls.ciphers, parse_cipher_suites(given.value));
             }),
  };
}

Rows request_options() {
  return {
      obeyed("watch-progress-notify-interval", Type::duration,
             "How often a quiet watch hears of the revision, if it asks [10min]",
             set_progress_interval),
      obeyed("experimental-watch-progress-notify-interval", Type::duration,
             "The name of that option in etcd 3.5", set_progress_interval),
      obeyed("max-txn-ops", Type::number, "Limit for each list of a transaction [128]",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.front.operations_max,
                            parse_bounded(given.value, 2, kElementsMax));
             }),
      obeyed("max-request-bytes", Type::number, "Limit for a write; nodes take 2 MiB [1572864]",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.front.request_bytes_max,
                            parse_bounded(given.value, 1, kv::kValueBytesMax));
             }),
      obeyed("auth-token-ttl", Type::duration, "How long an unused token lasts [5min]",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.front.token_ttl, parse_token_ttl(given.value));
             }),
      obeyed("bcrypt-cost", Type::number, "Cost of the hashes of new passwords [10]",
             [](const GivenOption& given, Flags& flags) {
               return store(flags.front.bcrypt_cost, parse_bounded(given.value, 4, 31));
             }),
  };
}

// --- refused ---

EtcdOption lacking(std::string_view name, Type type, std::string_view harmless_value,
                   std::string_view reason) {
  return {name, type, Verdict::refused, reason, nullptr, harmless_value};
}

EtcdOption protective(EtcdOption option) {
  option.is_protective = true;
  return option;
}

Rows refused_options() {
  constexpr std::string_view kNoV2 = "the front lacks the v2 API; move its clients to v3 first";
  return {
      protective(
          lacking("auto-tls", Type::boolean, "false",
                  "the front makes no certificate; give --cert-file and --key-file instead")),
      protective(lacking("auth-token", Type::text, "simple",
                         "the front has its own tokens; remove this, and set --auth-token-ttl")),
      protective(
          lacking("proxy", Type::text, "off",
                  "the front is not a v2 proxy; give it a user with the rights that you want")),
      protective(lacking("auto-compaction-retention", Type::text, "0",
                         "the nodes would keep the history for ever; set `history` in "
                         "cluster.yaml, and remove this")),
      protective(lacking("quota-backend-bytes", Type::text, "0",
                         "the nodes limit the data; set `limits.data_bytes` and `history` in "
                         "cluster.yaml, and remove this")),
      lacking("enable-v2", Type::boolean, "false", kNoV2),
      lacking("experimental-enable-v2v3", Type::text, "", kNoV2),
      lacking("cors", Type::list, "*",
              "the front refuses all web pages; remove this if none calls etcd"),
      lacking("force-new-cluster", Type::boolean, "false", "use `paxledger recover` instead"),
      lacking("version", Type::boolean, "false", "use `paxledger --version` instead"),
  };
}

// --- harmless ---

// Spaces separate the names.
struct HarmlessGroup {
  std::string_view reason;
  std::string_view with_values;
  std::string_view booleans;
};

constexpr HarmlessGroup kHarmlessGroups[] = {
    {"the nodes take their peers from cluster.yaml",
     "listen-peer-urls initial-advertise-peer-urls initial-cluster initial-cluster-state "
     "initial-cluster-token max-learners discovery discovery-cacert discovery-cert "
     "discovery-dial-timeout discovery-endpoints discovery-fallback discovery-keepalive-time "
     "discovery-keepalive-timeout discovery-key discovery-password discovery-proxy "
     "discovery-request-timeout discovery-srv discovery-srv-name discovery-token "
     "discovery-user",
     "strict-reconfig-check discovery-insecure-skip-tls-verify discovery-insecure-transport"},
    {"the nodes know each other by their own keys",
     "peer-cert-file peer-key-file peer-client-cert-file peer-client-key-file "
     "peer-trusted-ca-file peer-crl-file peer-cert-allowed-cn peer-cert-allowed-hostname",
     "peer-auto-tls peer-client-cert-auth peer-skip-client-san-verification "
     "experimental-peer-skip-client-san-verification"},
    {"the nodes run the consensus; see `timing` in cluster.yaml",
     "heartbeat-interval election-timeout raft-read-timeout raft-write-timeout",
     "initial-election-tick-advance pre-vote"},
    {"the nodes store the data",
     "data-dir wal-dir snapshot-count max-snapshots max-wals backend-batch-interval "
     "backend-batch-limit backend-bbolt-freelist-type bootstrap-defrag-threshold-megabytes "
     "snapshot-catchup-entries experimental-bootstrap-defrag-threshold-megabytes "
     "experimental-snapshot-catchup-entries experimental-snapshot-catch-up-entries",
     "unsafe-no-fsync memory-mlock experimental-memory-mlock"},
    {"the nodes keep the history for as long as cluster.yaml says",
     "auto-compaction-mode compaction-batch-limit "
     "compaction-sleep-interval experimental-compaction-batch-limit "
     "experimental-compaction-sleep-interval",
     ""},
    {"the nodes check their own data",
     "compact-hash-check-time corrupt-check-time experimental-compact-hash-check-time "
     "experimental-corrupt-check-time",
     "experimental-compact-hash-check-enabled experimental-initial-corrupt-check"},
    {"it tunes a part of etcd that the front does not have",
     "feature-gates v2-deprecation downgrade-check-time experimental-downgrade-check-time "
     "self-signed-cert-validity proxy-dial-timeout proxy-failure-wait proxy-read-timeout "
     "proxy-refresh-interval proxy-write-timeout",
     "experimental-enable-lease-checkpoint experimental-enable-lease-checkpoint-persist "
     "experimental-stop-grpc-service-on-defrag experimental-txn-mode-write-with-shared-buffer"},
    {"the front does not connect to itself", "client-cert-file client-key-file", ""},
    {"the front has its own settings for connections",
     "max-concurrent-streams grpc-keepalive-interval grpc-keepalive-min-time "
     "grpc-keepalive-timeout",
     "socket-reuse-address socket-reuse-port"},
    {"the front logs plain lines to standard error",
     "logger log-format log-level log-outputs log-rotation-config-json warning-apply-duration "
     "warning-unary-request-duration experimental-warning-apply-duration "
     "experimental-warning-unary-request-duration log-output log-package-levels",
     "enable-log-rotation debug"},
    {"the front always has the same metrics, and no traces or profiles",
     "metrics distributed-tracing-address distributed-tracing-instance-id "
     "distributed-tracing-sampling-rate distributed-tracing-service-name "
     "experimental-distributed-tracing-address experimental-distributed-tracing-instance-id "
     "experimental-distributed-tracing-sampling-rate "
     "experimental-distributed-tracing-service-name",
     "enable-pprof enable-distributed-tracing experimental-enable-distributed-tracing"},
};

Rows harmless_options() {
  Rows rows;
  const auto add = [&rows](std::string_view names, Type type, std::string_view reason) {
    while (!names.empty()) {
      const std::string_view name = names.substr(0, names.find(' '));
      rows.push_back({name, type, Verdict::harmless, reason});
      names = trimmed(names.substr(name.size()));
    }
  };
  for (const HarmlessGroup& group : kHarmlessGroups) {
    add(group.with_values, Type::text, group.reason);
    add(group.booleans, Type::boolean, group.reason);
  }
  return rows;
}

Rows all_options() {
  Rows all;
  for (const Rows& rows : {listening_options(), tls_options(), request_options(), refused_options(),
                           harmless_options()}) {
    all.insert(all.end(), rows.begin(), rows.end());
  }
  return all;
}

}  // namespace

const std::vector<EtcdOption>& etcd_options() {
  static const Rows kTable = all_options();
  return kTable;
}

const EtcdOption* find_etcd_option(std::string_view name) {
  const auto found = std::ranges::find(etcd_options(), name, &EtcdOption::name);
  return found == etcd_options().end() ? nullptr : &*found;
}

std::string suggest_option(std::string_view name, std::vector<std::string_view> others) {
  constexpr std::size_t kComparedBytesMax = 100;
  for (const EtcdOption& option : etcd_options()) others.push_back(option.name);
  const std::string meant = config::nearest(lower_ascii(name.substr(0, kComparedBytesMax)), others);
  return meant.empty() ? "" : "; did you mean \"" + meant + "\"?";
}

}  // namespace paxledger::etcd
