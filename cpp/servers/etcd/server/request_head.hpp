// The headers of a request that matter, from either version of HTTP.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"

namespace paxledger::etcd {

struct RequestHead {
  std::string method;
  std::string path;
  std::string authority;
  std::string token;
  std::optional<Duration> timeout;
  std::size_t bytes = 0;  // of all headers, counted by the protocol
  bool is_grpc = false;
  bool has_origin = false;
  bool has_bad_timeout = false;
  bool requires_leader = false;
  bool expects_continue = false;

  // The name is in lower case.
  void add(std::string_view name, std::string_view value);
  // Keeps the memory of the strings.
  void clear();
};

}  // namespace paxledger::etcd
