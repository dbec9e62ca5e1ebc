// What answers a request, by its path.
#pragma once

#include <cstdint>

#include "etcd/api/methods.hpp"
#include "etcd/api/status.hpp"
#include "servers/etcd/server/options.hpp"
#include "servers/etcd/server/request_head.hpp"

namespace paxledger::etcd {

struct Route {
  enum class Kind : std::uint8_t { call, refusal, version, page, refused_users };
  Kind kind = Kind::refusal;
  Method method = Method::range;  // of a call
  Status status;                  // of a refusal
  std::string text;               // the page refused_users
};

[[nodiscard]] Route route(const RequestHead& head, const ServerOptions& options,
                          const Listener& listener);

// Returns whether the request asks only for the health of the front.
[[nodiscard]] bool is_health_probe(const RequestHead& head);

}  // namespace paxledger::etcd
