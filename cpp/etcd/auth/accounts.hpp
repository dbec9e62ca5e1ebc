// The service Auth.
#pragma once

#include "etcd/service/context.hpp"

namespace paxledger::etcd {

Async<Result<AuthenticateResponse>> serve(Context& context, const AuthenticateRequest& request);
// Any other request of the service.
Async<Result<Response>> serve_accounts(Context& context, const Request& request);

// Replaces those of this attempt, unless they are equal. Returns the header for the response.
Async<Result<ResponseHeader>> save_settings(Context& context, const Settings& settings);

}  // namespace paxledger::etcd
