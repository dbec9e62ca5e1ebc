#include "undo/kube/plans/early_deletions.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "undo/kube/objects/rules.hpp"

namespace paxledger::kube {
namespace {

struct EarlyDeletion {
  Row* row = nullptr;
  Revision last_whole;  // the last state before the mark; 0 if the history does not have it

  void block() const {
    const std::string advice = last_whole == Revision(0)
                                   ? "--backup with a backup from before that"
                                   : fmt::format("--since {}", last_whole.value());
    row->decide(Row::Action::blocked, "its deletion began earlier; use " + advice);
  }
};

Result<Revision> find_last_whole(Store& store, const std::string& key, Revision state) {
  for (;;) {
    const auto version = store.get_at(key, state);
    if (!version && version.error().code != ErrorCode::pruned) return version.error();
    if (!version || !*version) return Revision(0);
    if (!is_going(key, (*version)->value.view())) return state;
    state = Revision((*version)->revision.value() - 1);
  }
}

// Tells whether the moment is too late for this row, whatever was deleted before it.
bool needs_earlier_moment(const Row& row, const std::set<std::string>& needed) {
  if (row.present) return false;
  const bool has_content =
      row.name.is(kNamespaces) || row.name.is(kDefinitions) || record_name_of(row.name);
  if (!has_content && !row.is_named && !needed.contains(row.key)) return false;
  return is_going(row.key, row.old->value.view()) || (has_content && row.was_marked_earlier);
}

// Most objects with finalizers own nothing, so only those that have lost a dependent are blocked.
Result<void> block_incomplete_owners(Store& store, const Selector& selector, Revision since,
                                     const RowsByKey& rows,
                                     const std::vector<EarlyDeletion>& owners) {
  const Revision first = std::ranges::min(owners, {}, &EarlyDeletion::last_whole).last_whole;
  const Request request{.since = kv::Moment{first, {}}};
  ASSIGN_OR_RETURN(earlier, find_candidates(store, request, selector, first, since));
  std::map<std::string, Revision> last_losses;  // by parent
  for (const auto& [key, row] : earlier) {
    if (!row.old || is_alive(row.present) || rows.contains(key)) continue;
    if (is_transient(row.name, Object(row.old->value.view()))) continue;
    for (const std::string& parent : parents_of(row, selector.kinds()))
      last_losses[parent] = std::max(last_losses[parent], row.deleted);
  }
  for (const EarlyDeletion& owner : owners) {
    const std::string uid = Object(owner.row->old->value.view()).uid();
    if (std::max(last_losses[owner.row->key], last_losses[uid]) > owner.last_whole) owner.block();
  }
  return {};
}

}  // namespace

Result<void> block_early_deletions(Store& store, const Request& request, const Selector& selector,
                                   Revision since, RowsByKey& rows) {
  std::set<std::string> needed;
  for (const auto& [key, row] : rows) {
    if (row.writes()) needed.insert(row.needs.begin(), row.needs.end());
  }
  std::map<std::string, std::vector<EarlyDeletion>> owners;  // by the namespace of their dependents
  for (auto& [key, row] : rows) {
    if (!row.old || row.action == Row::Action::remade) continue;
    const bool is_too_late = needs_earlier_moment(row, needed);
    const bool may_be_incomplete =
        row.was_marked_earlier && row.action != Row::Action::blocked && !row.name.is(kVolumes);
    if (!is_too_late && !may_be_incomplete) continue;
    ASSIGN_OR_RETURN(last_whole, request.backup ? Revision(0) : find_last_whole(store, key, since));
    const EarlyDeletion deletion{&row, last_whole};
    if (is_too_late) {
      deletion.block();
    } else if (last_whole != Revision(0)) {
      owners[namespace_of_dependents(row)].push_back(deletion);
    }
  }
  for (const auto& [namespace_name, group] : owners)
    RETURN_IF_ERROR(
        block_incomplete_owners(store, selector.widened(namespace_name), since, rows, group));
  return {};
}

}  // namespace paxledger::kube
