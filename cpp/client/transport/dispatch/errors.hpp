// The errors of requests that end without a result. An error says what each node answered, and
// whether anything was written. `answers` come from SessionOpener::answers_to().
#pragma once

#include <cstddef>
#include <string>

#include "client/transport/dispatch/links.hpp"

namespace paxledger::client {

// Says why a request has no result, e.g. "no quorum: hears nobody (tcp://a:1); no answer from
// tcp://b:1".
[[nodiscard]] Error explain_failure(ErrorCode code, const Request& request, const Answers& answers,
                                    const Links& links);
// Returns the request's `inability`, and for pruned history also the nodes that might have it.
[[nodiscard]] Error explain_inability(const Request& request, const Answers& answers,
                                      const Links& links);
// Returns the error of a request whose deadline has come. `attempt_timeout` is that of Options.
[[nodiscard]] Error explain_expiry(const Request& request, const Answers& answers,
                                   const Links& links, Duration attempt_timeout);
// Makes the error say whether anything was written. Returns the text for Outcome::cause.
[[nodiscard]] std::string add_outcome(Error& error, const Request& request);

[[nodiscard]] Error too_old_error(const Link& link);
// For a request that builds on a cluster which the node's cluster has replaced.
[[nodiscard]] Error replaced_cluster_error(const Link& link);
// For the reply of a node that is not of Options::cluster.
[[nodiscard]] std::string describe_other_cluster(const Options& options, const Link& link,
                                                 const wire::ClientReply& reply);

}  // namespace paxledger::client
