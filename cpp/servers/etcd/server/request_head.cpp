#include "servers/etcd/server/request_head.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "base/text.hpp"

namespace paxledger::etcd {
namespace {

// A timeout has up to eight digits and a unit ("gRPC over HTTP2", Requests).
std::optional<Duration> parse_grpc_timeout(std::string_view text) {
  using namespace std::chrono_literals;
  constexpr std::string_view kUnitNames = "numSMH";
  constexpr Duration kUnits[] = {1ns, 1us, 1ms, 1s, 1min, 1h};
  if (text.size() < 2 || text.size() > 9) return std::nullopt;
  std::uint32_t count = 0;
  const std::size_t unit = kUnitNames.find(text.back());
  if (std::from_chars(text.data(), &text.back(), count).ptr != &text.back() ||
      unit == std::string_view::npos) {
    return std::nullopt;
  }
  return std::min<std::int64_t>(count, Duration::max() / kUnits[unit]) * kUnits[unit];
}

}  // namespace

void RequestHead::add(std::string_view name, std::string_view value) {
  if (name == ":method") {
    method = value;
  } else if (name == ":path") {
    path = value;
  } else if (name == ":authority" || name == "host") {
    authority = value;
  } else if (name == "content-type") {
    is_grpc = value == "application/grpc" || value.starts_with("application/grpc+") ||
              value.starts_with("application/grpc;");
  } else if (name == "grpc-timeout") {
    timeout = parse_grpc_timeout(value);
    has_bad_timeout = !timeout;
  } else if (name == "hasleader" || name == "grpc-metadata-hasleader") {
    requires_leader = value == "true";
  } else if (name == "token" || name == "grpc-metadata-token" ||
             (name == "authorization" && token.empty())) {
    constexpr std::string_view kScheme = "Bearer ";
    // Every open call keeps its token, and all valid tokens are shorter than this limit.
    constexpr std::size_t kTokenBytesMax = 1024;
    token = value.substr(value.starts_with(kScheme) ? kScheme.size() : 0, kTokenBytesMax);
  } else if (name == "origin") {
    has_origin = true;
  } else if (name == "expect") {
    expects_continue = lower_ascii(value) == "100-continue";
  }
}

void RequestHead::clear() {
  *this = {std::move(method), std::move(path), std::move(authority), std::move(token)};
  method.clear();
  path.clear();
  authority.clear();
  token.clear();
}

}  // namespace paxledger::etcd
