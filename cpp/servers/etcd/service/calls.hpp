// Gives each request to its service.
#pragma once

#include "servers/etcd/service/context.hpp"
#include "servers/etcd/service/stream.hpp"

namespace paxledger::etcd {

template <class Kind, class... Kinds>
inline constexpr bool kIsAnyOf = (std::is_same_v<Kind, Kinds> || ...);

// Returns whether etcd answers such a request without a majority.
[[nodiscard]] bool is_local(const Request& request);

// Checks a unary request and the rights for it, and runs it.
Async<Result<Response>> run_request(Context& context, Request& request);
// Serves a call that streams or lasts.
Async<Result<void>> run_stream(Context& context, const std::shared_ptr<Stream>& stream);

}  // namespace paxledger::etcd
