#include "undo/kube/plans/invariants.hpp"

#include <algorithm>
#include <ranges>

#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/controller_fields.hpp"
#include "undo/kube/plans/services.hpp"
#include "undo/kube/plans/volumes.hpp"

namespace paxledger::kube {
namespace {

void check_removal(const Write& write, const Row& row, const Request& request) {
  invariant(write.removes && !write.value && request.verb == Request::Verb::undo &&
                record_name_of(row.name).has_value() && write.expected == row.present->revision,
            "only an undo deletes, and only the records of Helm that it has seen");
}

void check_return(const Write& write, const Row& row) {
  invariant(write.expected == Revision(0), "a deleted object returns only while its key is absent");
  invariant(write.value == row.old->value, "a deleted object returns as the plan has it");
  invariant(!row.name.is(kVolumes) || !erases_its_data(Object(write.value->view())),
            "a volume never returns with a policy that erases it");
}

void check_revert(const Write& write, const Row& row, const std::optional<StoredObject>& present) {
  invariant(present && write.expected == present->revision &&
                has_same_own_content(row, row.present->value.view(), present->value.view()),
            "a changed object goes back only while it has the content that the plan saw");
}

}  // namespace

void check_rows(const Plan& plan) {
  for (const Row& row : plan.rows) {
    if (!row.old || is_alive(row.present)) continue;
    invariant(row.writes() || row.action == Row::Action::remade || !row.note.empty(),
              "a deleted object returns, has a reason, or is made again");
  }
}

void check_order(std::span<Row* const> rows) {
  std::set<std::string_view> later;
  std::size_t layer = SIZE_MAX;
  for (const Row* row : rows | std::views::reverse) {
    invariant(row->layer <= layer, "the layers are written in rising order");
    layer = row->layer;
    later.insert(row->key);
    for (const std::string& key : row->owners) {
      invariant(!later.contains(key), "owners precede their dependents");
    }
    for (const std::string& key : row->needs) {
      invariant(!later.contains(key), "a row comes after those that it needs");
    }
  }
}

void check_transaction(const std::vector<Write>& writes, const Request& request,
                       const RowsByKey& rows, const PresentObjects& present) {
  std::set<std::string_view> kinds;
  for (const Write& write : writes) {
    if (!write.value && !write.removes) continue;  // a condition without a write
    const auto found = rows.find(write.key);
    if (found == rows.end()) {
      invariant(!write.removes && is_bitmap_key(request.selection.prefix, write.key),
                "the only other keys that are written record ports and addresses");
      continue;
    }
    const Row& row = found->second;
    invariant(row.writes(), "a row that was given up is not written");
    invariant(kinds.insert(row.name.kind.folder).second,
              "two objects of one kind never share a revision");
    if (write.removes || row.action == Row::Action::remove) {
      invariant(row.action == Row::Action::remove, "only a row that says so is deleted");
      check_removal(write, row, request);
    } else if (row.action == Row::Action::restore) {
      check_return(write, row);
    } else {
      check_revert(write, row, present.at(row.key));
    }
  }
}

}  // namespace paxledger::kube
