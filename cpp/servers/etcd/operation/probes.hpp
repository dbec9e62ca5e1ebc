// Whether the front can serve: /health, /livez, /readyz, and gRPC's health service.
#pragma once

#include "servers/etcd/service/context.hpp"
#include "servers/etcd/service/stream.hpp"

namespace paxledger::etcd {

// Answers an HTTP probe. `text` is a path with its query. An unknown path gets the status 404.
Async<Page> probe(Parts& front, std::string_view text);

Async<Result<HealthCheckResponse>> serve(Context& context, const HealthCheckRequest& request);
Async<Result<void>> serve_health_watch(Context& context, Stream& stream);

}  // namespace paxledger::etcd
