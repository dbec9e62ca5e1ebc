#include "undo/kube/plans/encrypted_members.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "undo/kube/plans/advice.hpp"

namespace paxledger::kube {
namespace {

// Helm gives up after five minutes by default. A longer pause between two writes is not its work.
constexpr std::uint64_t kHelmWorkMicrosecondsMax = 300'000'000;

bool is_within(const Period& period, Revision revision) {
  return period.since < revision && revision <= period.until;
}

bool is_hidden_member(const Row& row) {
  const std::optional<StoredObject>& known = row.old ? row.old : row.present;
  return known && is_encrypted(known->value.view()) && !record_name_of(row.name);
}

// An install or an upgrade lasts from the creation of a record to its next write. An uninstall lies
// between the two changes of a record that enclose the deletion of a visible object.
Result<std::vector<Period>> find_work_of_helm(Store& store, const Selector& selector, Period period,
                                              const RowsByKey& rows) {
  std::vector<Revision> deletions;
  for (const auto& [key, row] : rows) {
    if (row.deleted != Revision(0) && !is_hidden_member(row) && !record_name_of(row.name))
      deletions.push_back(row.deleted);
  }
  std::vector<Period> works;
  std::map<std::string, std::pair<Revision, Timestamp>> next_changes;  // by key
  const auto visit = [&](const kv::PastChange& change) {
    const std::string key(change.key.view());
    if (const auto next = next_changes.find(key); next != next_changes.end() && change.value) {
      const auto [end, end_time] = next->second;
      const Period work{change.revision, end};
      const auto encloses = [&work](Revision each) { return is_within(work, each); };
      const bool is_short =
          end_time.microseconds() <= change.time.microseconds() + kHelmWorkMicrosecondsMax;
      if (is_short && (change.version == 1 || std::ranges::any_of(deletions, encloses)))
        works.push_back(work);
    }
    next_changes[key] = {change.revision, change.time};
  };
  for (const kv::KeyRange& range : ranges_of_records(selector.kinds(), *selector.release()))
    RETURN_IF_ERROR(store.each_change(range, period.since, period.until, visit));
  return works;
}

}  // namespace

Result<void> judge_encrypted_members(Store& store, const Request& request, const Selector& selector,
                                     Period period, RowsByKey& rows) {
  ASSIGN_OR_RETURN(works, request.backup ? std::vector<Period>()
                                         : find_work_of_helm(store, selector, period, rows));
  std::vector<std::string> strangers;
  for (auto& [key, row] : rows) {
    if (!row.writes() || !is_hidden_member(row)) continue;
    const bool was_deleted = row.deleted != Revision(0) || !row.present;
    const Revision last = was_deleted ? row.deleted : row.present->revision;
    const bool is_in_place = row.old && row.present && row.old->value == row.present->value;
    if (std::ranges::any_of(works, [last](const Period& work) { return is_within(work, last); })) {
      row.warn("Helm was at work on the release when it changed");
    } else if (!row.old || is_in_place ||
               (row.present && request.verb == Request::Verb::undelete)) {
      strangers.push_back(key);
    } else {
      row.decide(Row::Action::left,
                 "it is encrypted; if `helm get manifest` has it, this takes it back too");
      row.commands = command_of(request_for(request, request.verb, row.name));
    }
  }
  for (const std::string& key : strangers) rows.erase(key);
  return {};
}

}  // namespace paxledger::kube
