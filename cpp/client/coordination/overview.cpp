#include "client/coordination/overview.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "base/try.hpp"
#include "client/keys/reads.hpp"
#include "client/transport/async_calls.hpp"
#include "core/recipes/lock.hpp"

namespace paxledger::client {
namespace {

Async<Result<kv::LeasePage>> read_all_leases(Client& client, CallOptions call) {
  const AsyncCalls calls(client);
  std::vector<kv::LeaseInfo> all;
  kv::LeaseQuery query;
  for (;;) {
    CO_ASSIGN_OR_RETURN(page, co_await calls.leases(query, call));
    std::ranges::move(page.leases, std::back_inserter(all));
    if (page.next == kNoLease) {
      page.leases = std::move(all);
      co_return std::move(page);
    }
    query.first = page.next;
  }
}

}  // namespace

Result<FirstKeys> first_keys(Client& client, const kv::KeyRange& range, std::uint32_t limit,
                             bool keys_only, const CallOptions& call) {
  const std::string read =
      kv::TransactionWriter()
          .then(
              {.keys = kv::Keys::of(range), .keys_only = keys_only, .count = true, .limit = limit})
          .encode();
  const Outcome outcome = client.commit(read, call).get();
  if (!outcome.ok()) return outcome.error();
  ASSIGN_OR_RETURN(decoded, kv::decode_results(read, outcome.value.view()));
  const kv::StepResult& found = decoded.results.front();
  return FirstKeys{items_of(found.entries, outcome.value), found.count};
}

void list_leases(Client& client, const CallOptions& call, const Done<kv::LeasePage>& done) {
  spawn(read_all_leases(client, call.tied()), done);
}

Result<LockStatus> lock_status(Client& client, std::string_view name, std::uint32_t next_max) {
  ASSIGN_OR_RETURN(queue, first_keys(client, recipes::lock_queue(name), 1 + next_max));
  if (queue.items.empty()) return LockStatus();
  return LockStatus{
      queue.items.front(), queue.count - 1, {queue.items.begin() + 1, queue.items.end()}};
}

std::string own_name(const Host& host) {
  return json::to_text(nlohmann::json(host.process_name()));
}

}  // namespace paxledger::client
