#include "client/history/deletion_start.hpp"

#include <utility>

#include "base/try.hpp"

namespace paxledger::client {
namespace {

// The first changes of a tally, up to a revision.
struct TallyHead {
  Revision until;
  kv::Tally changes;
};

// Returns the longest head that `fits`, by bisection. Precondition: the whole does not fit.
Result<TallyHead> longest_head(const kv::Tally& whole, const CountChanges& count,
                               const std::function<bool(const kv::Tally&)>& fits) {
  TallyHead head{whole.since, {}};
  for (Revision too_far = whole.until; head.until.next() < too_far;) {
    const Revision middle = head.until.plus((too_far.value() - head.until.value()) / 2);
    ASSIGN_OR_RETURN(further, count(head.until, middle));
    kv::Tally longer = head.changes;
    if (further.count() > 0) longer.add(further);
    if (fits(longer)) {
      head = {middle, std::move(longer)};
    } else {
      too_far = middle;
    }
  }
  return head;
}

std::uint64_t writes_in(const kv::Tally& tally) {
  return tally.created + tally.changed;
}

// Returns the last revision before the deletion.
Result<Revision> revision_before_deletion(const kv::Tally& whole, const CountChanges& count) {
  // Less than a tenth of the deletions may be the routine of the writer.
  const auto is_routine = [&](const kv::Tally& part) { return 10 * part.deleted < whole.deleted; };
  ASSIGN_OR_RETURN(routine, longest_head(whole, count, is_routine));
  if (routine.changes.deleted == 0) return routine.until;

  ASSIGN_OR_RETURN(request, count(routine.until, routine.until.next()));
  const std::uint64_t writes = writes_in(routine.changes);
  if (request.deleted >= kMassDeletionMin && writes > 0) {
    const auto lacks_a_write = [writes](const kv::Tally& part) { return writes_in(part) < writes; };
    ASSIGN_OR_RETURN(before_last_write, longest_head(whole, count, lacks_a_write));
    return before_last_write.until.next();
  }
  const auto has_no_deletion = [](const kv::Tally& part) { return part.deleted == 0; };
  ASSIGN_OR_RETURN(before_first_deletion, longest_head(whole, count, has_no_deletion));
  return before_first_deletion.until;
}

}  // namespace

Result<DividedTally> divide_at_deletion(const kv::Tally& whole, const CountChanges& count) {
  ASSIGN_OR_RETURN(last, revision_before_deletion(whole, count));
  if (last == whole.since) return DividedTally{{}, whole};
  ASSIGN_OR_RETURN(before, count(whole.since, last));
  ASSIGN_OR_RETURN(deletion, count(last, whole.until));
  // A node with too many groups in a second shares one tally among them, which no part repeats.
  if (before.count() + deletion.count() != whole.count()) return DividedTally{{}, whole};
  return DividedTally{std::move(before), std::move(deletion)};
}

}  // namespace paxledger::client
