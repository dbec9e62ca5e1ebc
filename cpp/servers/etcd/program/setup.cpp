#include "servers/etcd/program/setup.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>

#include "base/logging/log.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "cmdline/terminal/local_users_option.hpp"
#include "cmdline/terminal/streams.hpp"
#include "servers/etcd/program/option_review.hpp"
#include "servers/etcd/program/option_values.hpp"
#include "servers/etcd/server/server.hpp"

namespace paxledger::etcd {
namespace {

Result<void> add_listeners(Flags& flags) {
  constexpr std::uint16_t kEtcdPort = 2379;
  std::vector<Listener>& listeners = flags.server.listeners;
  if (flags.client_urls.empty()) {
    const auto address =
        net::parse_address(flags.listen.empty() ? kDefaultListen : flags.listen, kEtcdPort);
    if (!address) return Error{ErrorCode::configuration, "--listen: " + address.error().message};
    listeners.push_back({*address, !flags.server.tls.cert_file.empty()});
  }
  // The URLs were checked when their options were applied.
  for (const std::string& url : flags.client_urls) listeners.push_back(*parse_url(url));
  for (Listener& listener : listeners) listener.serves_http = flags.http_urls.empty();
  for (const std::string& url : flags.http_urls) {
    listeners.push_back(*parse_url(url));
    listeners.back().serves_grpc = false;
  }
  for (const std::string& url : flags.metrics_urls) {
    listeners.push_back(*parse_url(url));
    listeners.back().is_for_metrics = true;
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
    std::erase_if(passed, [&](const std::string& url) { return !test(parse_url(url)->address); });
    if (!passed.empty()) urls = std::move(passed);
  }
  if (urls.size() > 1) log_line("takes " + urls[0] + " for its own URL; --name can correct that");
  return urls.empty() ? flags.server.listeners[0].url() : urls[0];
}

Result<void> derive_settings(Flags& flags) {
  constexpr std::size_t kGrpcSpareBytes = std::size_t{512} << 10;
  FrontOptions& front = flags.front;
  ServerOptions& server = flags.server;
  RETURN_IF_ERROR(add_listeners(flags));
  ASSIGN_OR_RETURN(local_users, terminal::chosen_local_users(flags.local_users));
  server.local_users = std::move(local_users);
  if (front.own_url.empty()) front.own_url = find_own_url(flags);

  server.limits.message_bytes = front.request_bytes_max + kGrpcSpareBytes;
  front.certificates_name_users = server.tls.client_cert_auth;
  front.log = server.log = log_line;
  return {};
}

Result<void> print_text(std::string_view text) {
  return terminal::write_output(std::string(terminal::kStandardOutput), text);
}

}  // namespace

void log_line(const std::string& line) {
  logging::write(logging::Level::info, printable(line, 1024));
}

Result<void> settle(Flags& flags) {
  std::string refusals;
  for (const Finding& finding : review_options(flags)) {
    const std::string explained = finding.label + ": " + finding.note;
    if (finding.verdict == Verdict::refused) {
      if (!refusals.empty()) refusals += '\n';
      refusals += explained;
    } else if (finding.verdict == Verdict::harmless) {
      log_line("ignores " + explained);
    } else if (!finding.label.starts_with('-')) {
      log_line("uses " + finding.label);
    }
  }
  if (!refusals.empty()) return Error{ErrorCode::configuration, refusals};
  return derive_settings(flags);
}

Result<void> print_check(Flags& flags) {
  const std::vector<Finding> findings = review_options(flags);
  if (findings.empty()) {
    RETURN_IF_ERROR(print_text(format_findings(review_table())));
    RETURN_IF_ERROR(print_text("These are all options of etcd. None of them was given.\n"));
  } else {
    RETURN_IF_ERROR(print_text(format_findings(findings)));
  }
  if (std::ranges::count(findings, Verdict::refused, &Finding::verdict) != 0)
    return Error{ErrorCode::configuration, "the front would not start; change what is refused"};
  RETURN_IF_ERROR(derive_settings(flags));
  RETURN_IF_ERROR(Server::check(flags.server));
  for (const Listener& listener : flags.server.listeners) {
    const bool knows_clients = listener.has_tls && !flags.server.tls.trusted_ca_file.empty();
    std::string line = "The front would serve ";
    if (listener.is_for_metrics) line += "metrics at ";
    line += listener.url();
    line += knows_clients ? ", only to clients with certificates.\n"
                          : ", without client certificates.\n";
    RETURN_IF_ERROR(print_text(line));
  }
  return {};
}

}  // namespace paxledger::etcd
