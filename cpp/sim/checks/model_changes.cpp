#include "sim/checks/model_changes.hpp"

#include <algorithm>

namespace paxledger::sim {
namespace {

using WatchPlace = std::pair<std::uint64_t, std::string_view>;

WatchPlace watch_place(const kv::PastPlace& place) {
  return {place.revision.value(), place.key};
}

kv::Entry entry_from(const std::string& key, const Model::Item& item) {
  return {key,          item.value,         Revision(item.created), Revision(item.revision),
          item.version, LeaseId(item.lease)};
}

}  // namespace

std::string compare_page(const Model& model, const kv::ChangeQuery& query,
                         const kv::ChangePage& page) {
  const WatchPlace end = watch_place(page.next);
  const WatchPlace first = query.from ? watch_place(*query.from) : end;
  if (end < first || end > WatchPlace(model.revision() + 1, "")) return "gives a wrong next place";
  const auto place_of = [](const Model::Change& change) {
    return WatchPlace(change.revision, change.key);
  };
  std::vector<kv::WatchedChange> expected;
  for (auto change = std::ranges::lower_bound(model.changes(), first, {}, place_of);
       change != model.changes().end() && place_of(*change) < end; ++change) {
    if (!query.range.contains(change->key)) continue;
    constexpr std::string_view kSystem = "\xffpaxledger/";  // only for those who ask for it
    if (change->key.starts_with(kSystem) && !query.range.from.starts_with(kSystem)) continue;
    kv::WatchedChange& wanted = expected.emplace_back(
        kv::WatchedChange{{.key = change->key, .revision = Revision(change->revision)},
                          !change->item,
                          change->expired,
                          {},
                          change->order});
    if (change->item) wanted.entry = entry_from(change->key, *change->item);
    if (query.previous && change->previous)
      wanted.previous = entry_from(change->key, *change->previous);
  }
  const std::string revisions =
      " from revision " + std::to_string(first.first) + " to " + std::to_string(end.first);
  const auto found = kv::decode_changes(page.changes.view());
  if (!found || *found != expected) return "gives other changes than the model" + revisions;
  if (!end.second.empty() &&
      (expected.empty() || expected.front().entry.revision != page.next.revision)) {
    return "splits a revision that could have a page of its own" + revisions;
  }
  return {};
}

}  // namespace paxledger::sim
