#include "client/coordination/overview.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/keys/reads.hpp"
#include "json/text.hpp"
#include "recipes/lock.hpp"

namespace paxledger::client {

Result<FirstKeys> first_keys(Client& client, const kv::KeyRange& range, std::uint32_t limit,
                             bool keys_only, const CallOptions& call) {
  const std::string read =
      kv::TransactionWriter()
          .then(
              {.keys = kv::Keys::of(range), .keys_only = keys_only, .count = true, .limit = limit})
          .encode();
  const Outcome outcome = client.commit(read, call).get();
  const auto results =
      outcome.ok() ? kv::decode_results(read, outcome.value.view()) : outcome.error();
  if (!results) return results.error();
  const kv::StepResult& found = results->results.front();
  return FirstKeys{items_of(found.entries, outcome.value), found.count};
}

void list_leases(Client& client, const CallOptions& call, const Done<kv::LeasePage>& done,
                 kv::LeasePage found) {
  const CallOptions tied = call.tied();
  auto take = [&client, tied, done,
               all = std::move(found.leases)](Result<kv::LeasePage> page) mutable {
    if (!page) return done(page.error());
    std::ranges::move(page->leases, std::back_inserter(all));
    page->leases = std::move(all);
    page->next == kNoLease ? done(std::move(page))
                           : list_leases(client, tied, done, std::move(*page));
  };
  client.leases({found.next}, tied, std::move(take));
}

Result<LockStatus> lock_status(Client& client, std::string_view name, std::uint32_t next_max) {
  const auto queue = first_keys(client, recipes::lock_queue(name), 1 + next_max);
  if (!queue) return queue.error();
  if (queue->items.empty()) return LockStatus();
  return LockStatus{
      queue->items.front(), queue->count - 1, {queue->items.begin() + 1, queue->items.end()}};
}

std::string own_name(const Host& host) {
  return json::to_text(nlohmann::json(host.process_name()));
}

}  // namespace paxledger::client
