#include "servers/etcd/program/option_values.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "network/config/quantities.hpp"
#include "network/config/typed_path.hpp"
#include "network/config/yaml_section.hpp"

namespace paxledger::etcd {
namespace {

// The front's suites for TLS 1.2, with their names in Go and in OpenSSL.
constexpr std::pair<std::string_view, std::string_view> kCipherSuites[] = {
    {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"},
    {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384"},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"},
    {"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384"},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305"},
};

Error wrong_value(std::string_view text, const std::string& expected) {
  return {ErrorCode::configuration, "found \"" + printable(text) + "\", expected " + expected};
}

}  // namespace

Result<bool> parse_boolean(std::string_view text) {
  constexpr std::string_view kTrue[] = {"true", "t", "1", "yes", "y", "on", "enable"};
  constexpr std::string_view kFalse[] = {"false", "f", "0", "no", "n", "off", "disable"};
  const std::string word = lower_ascii(trimmed(text));
  if (std::ranges::count(kTrue, word) != 0) return true;
  if (std::ranges::count(kFalse, word) != 0) return false;
  return wrong_value(text, "true or false");
}

Result<std::uint32_t> parse_bounded(std::string_view text, std::uint32_t least,
                                    std::uint32_t most) {
  const auto number = config::parse_count(lower_ascii(trimmed(text)));
  if (number && *number >= least && *number <= most) return static_cast<std::uint32_t>(*number);
  std::string expected =
      "a whole number from " + std::to_string(least) + " to " + std::to_string(most);
  if (config::parse_decimal<double>(trimmed(text)).value_or(0) > most)
    expected += "; it is too large";
  return wrong_value(text, expected);
}

Result<std::string> parse_path(const std::string& text) {
  if (text == "-") return Error{ErrorCode::configuration, "needs a path, and cannot use a pipe"};
  if (text.starts_with("--")) return wrong_value(text, "a path; put ./ before it if it is one");
  // A shell leaves the tilde of --key-file=~/x alone.
  std::error_code unknown;
  if (!text.starts_with("~/") || std::filesystem::exists("~", unknown)) return text;
  ASSIGN_OR_RETURN(path, config::expand_home(text));
  return path.string();
}

Result<std::vector<std::string>> parse_list(std::string_view text) {
  std::vector<std::string> items;
  for (std::size_t start = 0; start < text.size();) {
    const std::size_t end = std::min(text.find(',', start), text.size());
    const std::string_view item = trimmed(text.substr(start, end - start));
    if (!item.empty()) items.emplace_back(item);
    start = end + 1;
  }
  if (items.empty()) return wrong_value(text, "at least one item");
  return items;
}

Result<Listener> parse_url(const std::string& url) {
  const bool has_tls = url.starts_with("https://");
  if (has_tls || url.starts_with("http://")) {
    const auto address = net::parse_address(url.substr(url.find("//") + 2));
    if (address) return Listener{*address, has_tls};
  }
  return wrong_value(url, "a URL such as https://db1:2379");
}

Result<TlsVersion> parse_tls_version(std::string_view text) {
  if (trimmed(text) == "TLS1.2") return TlsVersion::tls_1_2;
  if (trimmed(text) == "TLS1.3") return TlsVersion::tls_1_3;
  return wrong_value(text, "TLS1.2 or TLS1.3");
}

Result<std::string> parse_cipher_suites(std::string_view text) {
  ASSIGN_OR_RETURN(names, parse_list(text));
  std::string ciphers;
  for (const auto& [in_go, in_openssl] : kCipherSuites) {
    if (std::ranges::count(names, in_go) == 0) continue;
    if (!ciphers.empty()) ciphers += ':';
    ciphers += in_openssl;
  }
  if (!ciphers.empty()) return ciphers;
  return wrong_value(text,
                     "a suite with ECDHE and GCM or CHACHA20, such as "
                     "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256");
}

Result<Duration> parse_token_ttl(std::string_view text) {
  ASSIGN_OR_RETURN(ttl, config::parse_duration_or_seconds(text));
  if (ttl < std::chrono::seconds(1)) return wrong_value(text, "at least 1s");
  return ttl;
}

Result<Duration> parse_progress_interval(const GivenOption& given, Duration usual) {
  const auto number = config::parse_count(given.value);
  if (number == 0U) return usual;
  Duration interval{};
  std::string expected = "at least 100ms";
  if (number && given.source == GivenOption::Source::file) {
    interval = std::chrono::nanoseconds(static_cast<std::int64_t>(*number));
    expected += "; a number in this file counts nanoseconds";
  } else {
    ASSIGN_OR_RETURN(parsed, config::parse_duration_or_seconds(given.value));
    interval = parsed;
  }
  if (interval == Duration::zero()) return usual;
  if (interval < std::chrono::milliseconds(100)) return wrong_value(given.value, expected);
  return interval;
}

}  // namespace paxledger::etcd
