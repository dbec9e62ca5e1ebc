#include "undo/untimed_bursts.hpp"

#include <algorithm>
#include <utility>

#include "core/kubernetes/object.hpp"
#include "undo/kube/bursts/burst_steps.hpp"

namespace paxledger::undo {
namespace {

kv::Tally tally_of(const kv::PastChange& change, std::string_view prefix) {
  kv::Tally tally{.prefix = std::string(prefix),
                  .user = change.user,
                  .since = Revision(change.revision.value() - 1),
                  .until = change.revision,
                  .from = change.time,
                  .to = change.time};
  if (!change.value) {
    tally.deleted = 1;
  } else {
    (change.version == 1 ? tally.created : tally.changed) = 1;
  }
  return tally;
}

void join_earlier(UntimedBursts::Found& burst, const UntimedBursts::Found& earlier) {
  burst.extend(earlier);
  burst.changes.since = earlier.changes.since;
  burst.changes.from = earlier.changes.from;
  burst.deletes = burst.deletes || earlier.deletes;
}

}  // namespace

void UntimedBursts::add_key(const kv::PastChange& change) {
  const std::string group(grouping_.group_of(change.key.view()));
  Found part;
  part.changes = tally_of(change, group);
  part.deletes = !change.value;
  add("key " + group, std::move(part));
}

void UntimedBursts::add_object(const kv::PastChange& change, const kube::Kinds& kinds,
                               const kube::ObjectName& name) {
  using Rank = kube::Burst::Rank;
  const bool is_namespace = name.is(kube::kNamespaces);
  Found part;
  part.has_objects = true;
  part.changes = tally_of(change, kinds.prefix());
  part.deletes = !change.value || kubernetes::Object(change.value->view()).is_terminating();
  part.namespace_name = is_namespace ? name.name : name.namespace_name;
  part.has_namespaced = !name.namespace_name.empty();
  if (part.namespace_name.empty()) part.kinds = {name.kind.text()};
  Rank rank = name.kind.group == "apps" ? Rank::workload : Rank::other;
  if (kube::is_made_by_controllers(name.kind)) rank = Rank::made;
  part.objects = {{is_namespace ? Rank::container : rank, name.text()}};
  part.users = {change.user};
  const std::string place =
      kinds.prefix() + (part.namespace_name.empty() ? name.kind.folder + "/" : part.namespace_name);
  const bool deletes = part.deletes;
  add((deletes ? "deletion " : "write ") + place, std::move(part));
  if (is_namespace && change.value) follow_namespace(place, change, deletes);
}

void UntimedBursts::add(const std::string& group, Found part) {
  const auto [place, is_new] = open_.try_emplace(group, part);
  if (is_new) return;
  Found& open = place->second;
  // One revision is never divided, since an undo cannot begin within it.
  const bool is_same_revision = part.changes.since == open.changes.since;
  const bool is_near = open.changes.since <= part.changes.until.plus(kRevisionsApartMax);
  if (!is_same_revision && (!is_near || part.deletes != open.deletes)) {
    ended_.push_back(std::exchange(open, std::move(part)));
    return;
  }
  join_earlier(open, part);
}

// Only a version that is terminating shows that the deletions since then belong to the namespace's.
void UntimedBursts::follow_namespace(const std::string& place, const kv::PastChange& change,
                                     bool is_terminating) {
  const std::string whole = "termination " + place;
  if (is_terminating) {
    Found later = std::move(open_.extract("deletion " + place).mapped());
    const auto [burst, is_new] = open_.try_emplace(whole, later);
    if (!is_new) join_earlier(burst->second, later);
    return;
  }
  end(whole);
  if (change.version == 1) end("deletion " + place);
}

void UntimedBursts::end(const std::string& group) {
  if (auto open = open_.extract(group)) ended_.push_back(std::move(open.mapped()));
}

std::vector<UntimedBursts::Found> UntimedBursts::finish() {
  for (auto& [group, open] : std::exchange(open_, {})) ended_.push_back(std::move(open));
  std::ranges::stable_sort(ended_, std::greater(),
                           [](const Found& burst) { return burst.changes.since; });
  return std::move(ended_);
}

}  // namespace paxledger::undo
