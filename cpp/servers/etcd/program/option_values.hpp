// Parsers for the values of etcd's options. Their errors leave it to the caller to name the option.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "servers/etcd/program/option_table.hpp"
#include "servers/etcd/server/options.hpp"

namespace paxledger::etcd {

[[nodiscard]] Result<bool> parse_boolean(std::string_view text);
// Both bounds are allowed.
[[nodiscard]] Result<std::uint32_t> parse_bounded(std::string_view text, std::uint32_t least,
                                                  std::uint32_t most = UINT32_MAX);
[[nodiscard]] Result<std::string> parse_path(const std::string& text);
// A list has at least one item, because an empty list of allowed names would allow all.
[[nodiscard]] Result<std::vector<std::string>> parse_list(std::string_view text);
[[nodiscard]] Result<Listener> parse_url(const std::string& url);
[[nodiscard]] Result<TlsVersion> parse_tls_version(std::string_view text);
// Returns the suites of the list that the front has, as a cipher list of OpenSSL.
[[nodiscard]] Result<std::string> parse_cipher_suites(std::string_view text);
[[nodiscard]] Result<Duration> parse_token_ttl(std::string_view text);
// As in etcd, a number in the file counts nanoseconds, and zero stands for the `usual` interval.
[[nodiscard]] Result<Duration> parse_progress_interval(const GivenOption& given, Duration usual);

}  // namespace paxledger::etcd
