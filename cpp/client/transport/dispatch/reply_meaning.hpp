// What the reply of a node means for its request.
//
// Several attempts of one request may be under way, and their replies come in any order.
//
// Invariants:
//  1. A result ends the request, whichever attempt it answers.
//  2. A refusal proves only that this one attempt had no effect.
//  3. A timeout proves nothing, so the outcome stays unknown until a result comes.
//  4. Only the reply to the newest attempt causes another attempt. The exception is an expired
//     session, which the refusal of the last open attempt reports too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "client/transport/dispatch/links.hpp"

namespace paxledger::client {

struct ReplyMeaning {
  enum class Kind : std::uint8_t {
    outdated,         // The reply is about an earlier attempt, and the request waits on.
    result,           // The request ends with the reply, and the node has served it.
    end,              // The request ends with the reply, which says nothing about the node.
    failure,          // The request ends with `error`.
    refusal,          // The request must be tried again.
    inability,        // The node cannot serve the request, but another one may.
    other_form,       // The node needs the other value of knows_runs_of().
    expired_session,  // The node does not know the request's session.
  };

  Kind kind = Kind::outdated;
  Error error;        // for `failure`
  std::string cause;  // for `end`, as in Outcome
};

// Returns the field that chooses between the two forms of a watch or a proof; null for other kinds.
[[nodiscard]] bool* knows_runs_of(Request& request);

// Notes the reply in the request, and may complete the reply's reason and message.
[[nodiscard]] ReplyMeaning interpret_reply(wire::ValueReply& reply, Request& request,
                                           std::size_t endpoint, const Link& link);

}  // namespace paxledger::client
