#include "undo/kube/bursts/burst_activity.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/history/read_mirror.hpp"
#include "undo/kube/objects/gap_store.hpp"
#include "undo/kube/objects/prefixes.hpp"

namespace paxledger::kube {

Result<BurstProgress> read_bursts(client::Client& db, const client::ActivityQuery& query,
                                  const BurstQuery& objects, const BurstVisitor& visit) {
  ASSIGN_OR_RETURN(mirror, client::read_mirror(db));
  const auto store = across_gaps(store_of(db), mirror.gaps);
  Prefixes prefixes(db);
  BurstSearch search(*store, objects, visit.objects);
  std::optional<Timestamp> oldest;
  bool has_kubernetes = false;
  std::optional<Error> failure;  // A visitor cannot return an error.

  const auto kinds_of = [&](const kv::Tally& tally) -> const Kinds* {
    if (failure) return nullptr;
    const auto kinds = prefixes.find(tally.prefix.substr(0, tally.prefix.rfind('/') + 1));
    if (!kinds) failure = kinds.error();
    return kinds ? *kinds : nullptr;
  };
  const auto progress_of = [&](const client::ActivityProgress& progress) {
    return BurstProgress{progress, oldest, has_kubernetes, search.has_pending(),
                         search.only_counted_to()};
  };

  client::ActivityVisitor visitor{.burst = visit.keys};
  // By themselves, the nodes keep kinds and namespaces apart only under the usual prefix.
  visitor.needs_all_folders = [&](const kv::Tally& tally) {
    const Kinds* const kinds = kinds_of(tally);
    return kinds != nullptr && kinds->prefix() != kDefaultPrefix;
  };
  visitor.tally = [&](const kv::Tally& tally) {
    const Kinds* const kinds = kinds_of(tally);
    if (failure) return false;
    oldest = std::min(oldest.value_or(tally.from), tally.from);
    has_kubernetes = has_kubernetes || kinds != nullptr;
    const Result<bool> counts =
        kinds != nullptr ? search.add(*kinds, tally) : Result<bool>(objects.namespace_name.empty());
    if (!counts) failure = counts.error();
    if (!counts || !*counts) return false;
    visit.tally(tally);
    return kinds == nullptr;
  };
  visitor.progress = [&](const client::ActivityProgress& progress) {
    return !failure && visit.progress(progress_of(progress));
  };
  ASSIGN_OR_RETURN(end, client::read_activity(db, query, visitor));
  if (failure) return *failure;
  RETURN_IF_ERROR(search.finish());
  return progress_of(end);
}

}  // namespace paxledger::kube
