// Configuration files, and the values that people type. No parser here looks up a name or opens a
// socket.

#include "base/invariant.hpp"
#include "client/history/diff_filter.hpp"
#include "cmdline/arguments/option.hpp"
#include "fuzz/memory_files.hpp"
#include "fuzz/samples.hpp"
#include "fuzz/target.hpp"
#include "network/config/address_book.hpp"
#include "network/config/configuration.hpp"
#include "network/config/moments.hpp"
#include "network/config/quantities.hpp"
#include "operations/admin/token.hpp"
#include "servers/etcd/program/option_file.hpp"
#include "servers/etcd/program/option_values.hpp"

namespace paxledger::fuzz {
namespace {

bool fuzz_cluster_yaml(std::string_view input) {
  return config::parse_configuration(input, "/nonexistent/cluster.yaml").ok();
}

Seeds cluster_yaml_seeds() {
  const std::string settings =
      "timing: {heartbeat: 50ms, election_timeout: 1s}\n"
      "limits: {batch_bytes: 1MiB, window_slots: 8}\n"
      "ledger: {work_bits: 1}\nhistory: 7d\n";
  const std::string one_node =
      "cluster: c\nnodes:\n"
      "  - {id: 1, peer: 127.0.0.1:1, client: 127.0.0.1:2, http: 127.0.0.1:3}\n";
  const std::string zeromq =
      "history: keep\nzeromq:\n"
      "  - {topic: a, bind: tcp://127.0.0.1:4, subscriber: s, resend: 10, since: 1h}\n"
      "  - {topic: b, connect: ipc://b, group: g}\n";
  return {one_node + settings,
          one_node + zeromq,
          sample("85e0529/etcd/cluster.yaml"),
          sample("85e0529/users/cluster.yaml"),
          sample("85e0529/users/reader.credentials"),
          sample("6ae62e5/export/cluster.yaml")};
}

bool fuzz_address_book(std::string_view input) {
  return config::AddressBook::read(MemoryFile(input).path()).ok();
}

bool fuzz_etcd_options(std::string_view input) {
  const auto options = etcd::read_option_file(MemoryFile(input).path());
  if (!options) return false;
  for (const etcd::GivenOption& option : *options) {
    (void)etcd::parse_boolean(option.value);
    (void)etcd::parse_bounded(option.value, 1);
    (void)etcd::parse_list(option.value);
    (void)etcd::parse_url(option.value);
    (void)etcd::parse_tls_version(option.value);
    (void)etcd::parse_cipher_suites(option.value);
    (void)etcd::parse_token_ttl(option.value);
    (void)etcd::parse_progress_interval(option, Duration(1));
  }
  return true;
}

Seeds etcd_option_seeds() {
  return {
      "listen-client-urls: https://127.0.0.1:2379\nauth-token-ttl: 300\ntls-min-version: TLS1.2\n",
      "client-transport-security:\n  client-cert-auth: true\n"
      "cipher-suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]\n"};
}

bool fuzz_moment(std::string_view input) {
  (void)config::is_bare_duration(input);
  return config::parse_moment(input).ok();
}

Seeds moment_seeds() {
  return {"42",
          "now",
          "1h30m ago",
          "-5min",
          "@1769947200",
          "2026-02-01T12:00:00.123456+01:00",
          "2026/02/01 1:05 PM CET",
          "Sun Feb  1 12:00:00 UTC 2026",
          "1 February 2026",
          "yesterday 12:00"};
}

bool fuzz_quantity(std::string_view input) {
  const auto duration = config::parse_duration_or_seconds(input);
  invariant(!duration || *duration >= Duration::zero(), "a duration does not wrap around");
  const auto size = config::parse_size(input);
  if (size) {
    const auto again = config::parse_size(config::format_size(*size));
    invariant(again && *again == *size, "a size survives printing");
  }
  return duration || size;
}

Seeds quantity_seeds() {
  return {"0", "1.5s", "1h30min", "2 days", "250us", "64MiB", "1.5 GB", "4294967296"};
}

bool fuzz_address(std::string_view input) {
  (void)net::parse_host(input);
  return net::parse_address(input, 7101).ok();
}

Seeds address_seeds() {
  return {"127.0.0.1:7101", "[::1]:7101", "localhost"};
}

bool fuzz_join_token(std::string_view input) {
  return admin::Token::parse(input).ok();
}

Seeds join_token_seeds() {
  return {"pax.2.demo." + std::string(128, 'a'), "'pax.2.demo." + std::string(128, 'a') + "'"};
}

bool fuzz_option_value(std::string_view input) {
  std::uint16_t port = 0;
  std::int64_t amount = 0;
  double share = 0;
  std::uint64_t size = 0;
  std::string choice;
  const auto accepts = [input](arguments::Option option) {
    return option.accept(std::string(input)).empty();
  };
  const bool is_port = accepts(arguments::Option("--port", &port, "").positive());
  const bool is_amount = accepts(arguments::Option("--amount", &amount, ""));
  const bool is_share = accepts(arguments::Option("--share", &share, "").between(0, 1));
  const bool is_size = accepts(arguments::Option("--size", &size, "").in_bytes());
  const bool is_choice =
      accepts(arguments::Option("--format", &choice, "").one_of({"json", "yaml"}));
  invariant(!is_port || (port > 0 && port == amount), "a number does not wrap around");
  invariant(!is_share || (share >= 0 && share <= 1), "a number is within its bounds");
  return is_port || is_amount || is_share || is_size || is_choice;
}

Seeds option_value_seeds() {
  return {"+7101", "0xff", "-9223372036854775808", "2.5e-1", "4KiB", "json"};
}

bool fuzz_key_pattern(std::string_view input) {
  const auto literal = client::KeyPattern::parse(client::KeyPattern::quote(input));
  invariant(input.empty() || (literal && literal->matches(input)), "a quoted key matches itself");
  const auto pattern = client::KeyPattern::parse(input);
  if (pattern) (void)pattern->matches(input);
  return pattern.ok();
}

Seeds key_pattern_seeds() {
  return {"jobs/*/?", R"([!a-z\x00]\*\n)"};
}

}  // namespace

Targets configuration_targets() {
  return {{"cluster_yaml", fuzz_cluster_yaml, cluster_yaml_seeds},
          {"address_book", fuzz_address_book, sample_files({"85e0529/users/data/addresses.yaml"})},
          {"etcd_options", fuzz_etcd_options, etcd_option_seeds, /*quick_inputs=*/200},
          {"moment", fuzz_moment, moment_seeds},
          {"quantity", fuzz_quantity, quantity_seeds},
          {"address", fuzz_address, address_seeds},
          {"join_token", fuzz_join_token, join_token_seeds},
          {"option_value", fuzz_option_value, option_value_seeds},
          {"key_pattern", fuzz_key_pattern, key_pattern_seeds}};
}

}  // namespace paxledger::fuzz
