#include "servers/etcd/service/renewals.hpp"

#include <algorithm>
#include <span>
#include <vector>

namespace paxledger::etcd {
namespace {

using Ttls = Renewals::Ttls;

// Finds the times to live of the leases that exist, and that the user may renew. Nodes list leases
// by ranges of ids, so scattered ids take a read each. Several are under way at once.
class TtlSearch {
 public:
  explicit TtlSearch(Backend& backend) : backend_(backend), ended_(backend.loop()) {}

  // Precondition: the ids are sorted.
  Async<Result<Ttls>> run(const std::vector<LeaseId>& ids) {
    constexpr std::size_t kReadsMax = 16;
    const std::size_t share = (ids.size() + kReadsMax - 1) / kReadsMax;
    for (std::span rest(ids); !rest.empty();) {
      std::size_t count = std::min(share, rest.size());
      while (count < rest.size() && rest[count] == rest[count - 1].next()) ++count;
      ++reading_;
      read(rest.first(count));
      rest = rest.subspan(count);
    }
    while (reading_ > 0) co_await ended_.wait();
    co_return std::move(found_);
  }

 private:
  Detached read(std::span<const LeaseId> ids) {
    while (!ids.empty() && found_) {
      const kv::LeaseQuery query{ids.front(), static_cast<std::uint32_t>(ids.size()), 0};
      const auto page = co_await backend_.leases(query);
      if (!page) found_ = page.error();
      if (!found_) break;
      for (const kv::LeaseInfo& lease : page->leases) {
        if (std::ranges::binary_search(ids, lease.id) && is_usable(backend_, lease))
          (*found_)[lease.id] = ttl_of(lease);
      }
      if (page->next == kNoLease) break;
      ids = {std::ranges::lower_bound(ids, page->next), ids.end()};
    }
    if (--reading_ == 0) ended_.wake();
  }

  Backend& backend_;
  Result<Ttls> found_ = Ttls();
  std::size_t reading_ = 0;
  Wakeup ended_;
};

Async<Result<Ttls>> renew_now(Backend& backend, std::vector<LeaseId>& ids, std::string_view via) {
  for (bool is_first = true; !ids.empty(); is_first = false) {
    const std::string encoded = kv::encode_lease_ids(ids);
    const kv::Operation renewal = kv::RenewLeases(encoded);
    const client::Outcome outcome = co_await backend.execute(renewal, via);
    if (outcome.reason == Reason::front_locked) co_return outcome.error();
    if (!outcome.ok() && (!is_first || outcome.code != ErrorCode::unauthorized))
      co_return outcome.error();
    // The missing leases come in the order of the command, so they are sorted.
    const auto missing = kv::decode_lease_ids(outcome.ok() ? outcome.value.view() : "");
    std::erase_if(ids, [&missing](LeaseId id) { return std::ranges::binary_search(missing, id); });
    TtlSearch search(backend);
    auto ttls = co_await search.run(ids);
    if (!ttls || outcome.ok()) co_return ttls;
    // The command was refused because some lease belongs to another user. Try again without those.
    std::erase_if(ids, [&ttls](LeaseId id) { return !ttls->contains(id); });
  }
  co_return Ttls();
}

}  // namespace

Async<Result<Ttls>> Renewals::renew(const std::set<LeaseId>& ids, const std::string& via) {
  std::shared_ptr<Batch> batch = open_[via];
  if (!batch || batch->ids.size() + ids.size() > kv::kLeasesPerCommandMax) {
    batch = std::make_shared<Batch>(backend_->loop());
    open_[via] = batch;
    backend_->loop().defer([this, batch, via] { send(batch, via); });
  }
  batch->ids.insert(ids.begin(), ids.end());
  co_await batch->ended.wait();
  const Result<Ttls>& all = *batch->ttls;
  if (!all) co_return all.error();
  Ttls own;
  for (const LeaseId id : ids) {
    if (const auto found = all->find(id); found != all->end()) own.insert(own.end(), *found);
  }
  co_return own;
}

Detached Renewals::send(std::shared_ptr<Batch> batch, std::string via) {  // NOLINT: it owns them
  if (const auto open = open_.find(via); open != open_.end() && open->second == batch)
    open_.erase(open);
  std::vector ids(batch->ids.begin(), batch->ids.end());
  auto ttls = co_await renew_now(*backend_, ids, via);
  batch->ttls = std::move(ttls);
  batch->ended.wake();
}

}  // namespace paxledger::etcd
