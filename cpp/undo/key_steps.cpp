#include "undo/key_steps.hpp"

#include "client/keys/writes.hpp"
#include "undo/live_etcd.hpp"

namespace paxledger::undo {
namespace {

std::vector<kube::Write> writes_of_step(const recipes::UndoPlan& plan, std::size_t step) {
  std::vector<kube::Write> writes;
  for (std::size_t i = plan.begin_of(step); i < plan.steps[step]; ++i) {
    const kv::Difference& change = plan.changes[i];
    kube::Write& write = writes.emplace_back();
    write.key = change.last.key.view();
    write.expected = recipes::revision_after(change);
    write.removes = !change.before;
    if (change.before) write.value = change.before->value;
  }
  return writes;
}

// Names the first key that has changed, if the keys can be read.
std::string changed_key_text(kube::Store& store, const std::vector<kube::Write>& writes) {
  const auto present = store.get_many(keys_of(writes));
  for (std::size_t i = 0; present && i < writes.size(); ++i) {
    const Revision revision = (*present)[i].value_or(kube::StoredObject()).revision;
    if (revision != writes[i].expected) return "key " + client::in_quotes(writes[i].key);
  }
  return "a key";
}

client::Outcome failure_of(kube::Store& store, const std::vector<kube::Write>& writes,
                           const kube::Commit& commit) {
  client::Outcome failed;
  if (commit.error) {
    failed = client::Outcome::of(*commit.error);
    failed.outcome_unknown = !commit.is_refused;
  } else {
    failed.code = ErrorCode::compare_failed;
    failed.message =
        changed_key_text(store, writes) + " has changed in etcd after the plan was made";
  }
  if (!failed.outcome_unknown) failed.message += "; nothing was written";
  return failed;
}

}  // namespace

recipes::UndoPlan::Limits step_limits(std::size_t operations_max) {
  constexpr std::size_t kRequestBytesMax = std::size_t{3} << 19;
  // etcd adds a header to the request, and frames a key with a few more bytes than a plan counts.
  const std::size_t reserve = 4096 + 16 * operations_max;
  return {.keys = operations_max, .bytes = kRequestBytesMax - reserve};
}

client::Outcome write_steps(kube::Store& store, const recipes::UndoPlan& plan) {
  Revision revision;
  for (std::size_t step = 0; step < plan.steps.size(); ++step) {
    const std::vector<kube::Write> writes = writes_of_step(plan, step);
    const kube::Commit commit = store.commit(writes);
    if (!commit.revision) {
      return client::with_undo_progress(failure_of(store, writes, commit), plan, step);
    }
    revision = *commit.revision;
  }
  return {.revision = revision, .count = plan.changes.size()};
}

}  // namespace paxledger::undo
