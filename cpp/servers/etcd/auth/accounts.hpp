// The service Auth.
//
// All users and roles are one value in the cluster (etcd/store/settings.hpp). A change
// edits a copy, and writes it back on the condition that no other front has changed it meanwhile.
#pragma once

#include "servers/etcd/service/context.hpp"

namespace paxledger::etcd {

Async<Result<AuthenticateResponse>> serve(Context& context, const AuthenticateRequest& request);
// Serves any other request of the service.
Async<Result<Response>> serve_accounts(Context& context, const Request& request);

// Writes the settings, unless they equal those of this attempt. Returns the header for the
// response.
Async<Result<ResponseHeader>> save_settings(Context& context, const Settings& settings);

}  // namespace paxledger::etcd
