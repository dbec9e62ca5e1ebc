#include "core/recipes/lock.hpp"

namespace paxledger::recipes {
namespace {

kv::Step last_two_of(const kv::KeyRange& range) {
  return {.keys = kv::Keys::of(range), .reverse = true, .keys_only = true, .limit = 2};
}

}  // namespace

Recipe::OnFailure LockWaiter::on_failure() const {
  if (claim_.lease != kNoLease) return OnFailure::repeat;
  return has_queued_ ? OnFailure::start_over : OnFailure::give_up;
}

std::string LockWaiter::first() {
  const std::string prefix = name_ + std::string(kLockInfix);
  return kv::TransactionWriter()
      .then({.kind = kv::Step::Kind::put,
             .keys = {prefix},
             .value = value_,
             .ttl_ms = ttl_ms(),
             .numbered = true})
      .then(last_two_of(lock_queue(name_)))
      .encode();
}

Result<Move> LockWaiter::next(const kv::StepResult& result, Revision revision) {
  const std::vector<kv::Entry> last = result.results.back().decode_entries();
  if (claim_.lease == kNoLease) {
    if (last.empty() || last.front().created != revision) {
      return Error{ErrorCode::bad_request,
                   "keys that begin with \"" + printable(name_) +
                       "#lock/\" were not written by this lock; delete them"};
    }
    claim_ = {std::string(last.front().key), revision, last.front().lease};
    has_queued_ = true;
  }
  if (last.empty() || last.front().key != claim_.key) {
    return Error{ErrorCode::compare_failed, "its place in the queue is gone"};
  }
  if (last.size() == 1) return Move();
  // The client before this one may give up instead of getting the lock, so read the queue again.
  const kv::KeyRange through_own{lock_queue(name_).from, claim_.key + '\0'};
  return Move{.awaited = kv::KeyRange::of_key(last.back().key),
              .transaction = kv::TransactionWriter().then(last_two_of(through_own)).encode()};
}

}  // namespace paxledger::recipes
