// What a call works with, and how it makes sure that its rights were current.
//
// The front checks rights against its cached rules, which another front may have changed meanwhile.
// So a request names the generation of the rules that admitted it, and the nodes refuse it with
// Reason::fronts_changed if they have a newer one. The call then reloads the rules and makes
// another *attempt*. If an attempt sends no such request, a read confirms its rules afterwards.
#pragma once

#include <memory>
#include <string>

#include "base/try.hpp"
#include "servers/etcd/service/backend.hpp"
#include "servers/etcd/service/errors.hpp"

namespace paxledger::etcd {

struct Parts;

struct Context {
  Parts& front;
  Backend& backend;
  Call& call;
  Memory::Share share{backend.memory(), call};

  // Each attempt sets the fields below again.
  std::shared_ptr<const Rules> rules;
  std::string user;  // the etcd user; empty if the call names none
  std::string via;   // the encoded kv::Via that the call's commands carry
  // Nodes check the rules together with its request. Such an attempt may have had an effect.
  bool is_confirmed = false;

  bool has_shown_token = false;  // Some attempt has had a valid token.

  void begin_attempt() {
    rules = backend.rules();
    is_confirmed = false;
    share.shrink_to(0);
  }
  [[nodiscard]] const Settings& settings() const { return rules->settings(); }
  // Without authentication, everybody has the rights of root.
  [[nodiscard]] bool is_root() const {
    return !settings().is_enabled() || settings().has_role(user, Settings::kRoot);
  }

  Async<client::Outcome> execute(const kv::Operation& operation) {
    is_confirmed = true;
    return backend.execute(operation, via);
  }
  // Precondition: the transaction has a write.
  Async<client::Outcome> commit(std::string_view transaction) {
    is_confirmed = true;
    return backend.commit(transaction, via);
  }
};

// Awaits attempt() under the rules that the front knows, and again if those were old. A refusal is
// checked too, since the client may have got its rights through another front. `is_local`: it is
// enough to ask one node.
template <class Attempt>
std::invoke_result_t<Attempt> under_rules(Context& context, bool is_local, Attempt attempt) {
  Backend& backend = context.backend;
  const Instant until = backend.loop().now() + backend.options().deadline;
  for (bool is_first = true;; is_first = false) {
    context.begin_attempt();
    auto result = co_await attempt();
    const bool is_stale = !result && result.error().reason == Reason::fronts_changed;
    const bool needs_no_rules = !result && is_outage(result.error());
    if (!is_stale && (context.is_confirmed || needs_no_rules)) co_return result;
    CO_RETURN_IF_ERROR(co_await backend.begin(is_local));
    if (!is_stale && context.rules == backend.rules()) co_return result;
    if (!is_first && backend.loop().now() >= until) co_return refuse(Refusal::too_many_requests);
  }
}

}  // namespace paxledger::etcd
