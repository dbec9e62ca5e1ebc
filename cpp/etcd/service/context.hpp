// What a call works with, and how it makes sure that its rights were current.
#pragma once

#include <memory>
#include <string>

#include "etcd/service/backend.hpp"
#include "etcd/service/errors.hpp"

namespace paxledger::etcd {

struct Parts;

struct Context {
  Parts& front;
  Backend& backend;
  Call& call;
  Memory::Share share{backend.memory(), call};

  // Of this attempt.
  std::shared_ptr<const Rules> rules;
  std::string user;  // of etcd; empty if the call names none
  std::string via;   // for its commands (kv::Via)
  // Nodes check the rules together with its request. Such an attempt may have had an effect.
  bool is_confirmed = false;

  bool has_shown_token = false;  // a valid one, in any attempt

  void begin_attempt() {
    rules = backend.rules();
    is_confirmed = false;
    share.shrink_to(0);
  }
  [[nodiscard]] const Settings& settings() const { return rules->settings(); }
  // Without authentication, everybody is.
  [[nodiscard]] bool is_root() const {
    return !settings().is_enabled() || settings().has_role(user, Settings::kRoot);
  }

  Async<client::Outcome> execute(const kv::Operation& operation) {
    is_confirmed = true;
    return backend.execute(operation, via);
  }
  // Precondition: it has a write.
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
    const bool needs_no_rules = result ? !context.rules->are_kept() : is_outage(result.error());
    if (!is_stale && (context.is_confirmed || needs_no_rules)) co_return result;
    const auto renewed = co_await backend.begin(is_local);
    if (!renewed) co_return renewed.error();
    if (!is_stale && context.rules == backend.rules()) co_return result;
    if (!is_first && backend.loop().now() >= until) co_return refuse(Refusal::too_many_requests);
  }
}

}  // namespace paxledger::etcd
