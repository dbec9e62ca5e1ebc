#include "client/history/kubernetes_keys.hpp"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>

#include "client/keys/writes.hpp"
#include "core/kubernetes/object.hpp"
#include "core/kubernetes/owner_order.hpp"

namespace paxledger::client {
namespace {

// One change of an undo. Lower ranks are written first.
struct RankedObject {
  static constexpr std::size_t kDeleted = 0;
  static constexpr std::size_t kDefinition = 1;
  static constexpr std::size_t kPlain = 2;  // Each generation of dependents has one more.
  static constexpr std::size_t kInCircle = SIZE_MAX - 1;
  static constexpr std::size_t kUnreadable = SIZE_MAX;

  KubernetesMeta meta;  // of the value that the key gets
  std::size_t rank = kDeleted;
};

std::size_t own_rank(const KubernetesMeta& meta) {
  if (meta.is_unreadable) return RankedObject::kUnreadable;
  const bool defines = meta.kind == "Namespace" || meta.kind == "CustomResourceDefinition";
  return defines ? RankedObject::kDefinition : RankedObject::kPlain;
}

kubernetes::OwnerLists owners_among(const std::vector<RankedObject>& objects) {
  std::map<std::string_view, std::size_t> by_uid;
  for (std::size_t i = 0; i < objects.size(); ++i) {
    if (!objects[i].meta.uid.empty()) by_uid[objects[i].meta.uid] = i;
  }
  kubernetes::OwnerLists owners(objects.size());
  for (std::size_t i = 0; i < objects.size(); ++i) {
    for (const std::string& uid : objects[i].meta.owners) {
      if (by_uid.contains(uid)) owners[i].push_back(by_uid.at(uid));
    }
  }
  return owners;
}

// Raises the rank of each dependent above those of its owners.
void rank_dependents(std::vector<RankedObject>& objects) {
  const kubernetes::OwnerLists owners = owners_among(objects);
  std::vector<std::size_t> ranks(objects.size(), RankedObject::kInCircle);
  for (const std::size_t i : kubernetes::owners_first(owners)) {
    ranks[i] = objects[i].rank;
    for (const std::size_t owner : owners[i]) ranks[i] = std::max(ranks[i], ranks[owner] + 1);
  }
  for (std::size_t i = 0; i < objects.size(); ++i) objects[i].rank = ranks[i];
}

std::vector<std::string> kubernetes_warnings(const std::vector<kv::Difference>& changes,
                                             const std::vector<RankedObject>& objects) {
  std::vector<std::string> warnings;
  const auto warn_of = [&](bool (*has_problem)(const RankedObject&), const char* problem) {
    const auto count = std::ranges::count_if(objects, has_problem);
    if (count == 0) return;
    const auto first = std::ranges::find_if(objects, has_problem) - objects.begin();
    const std::string others = count > 1 ? " and " + std::to_string(count - 1) + " more" : "";
    warnings.push_back(in_quotes(changes.begin()[first].last.key.view()) + others + problem);
  };
  warn_of([](const RankedObject& each) { return each.meta.is_terminating; },
          " will return as being deleted, with a deletionTimestamp; name an earlier moment");
  warn_of([](const RankedObject& each) { return each.rank == RankedObject::kInCircle; },
          " may return before an owner, because the owners form a circle");
  warn_of([](const RankedObject& each) { return each.meta.is_unreadable; },
          " will return last, byte for byte: an encrypted or damaged value shows neither its "
          "owners nor whether it was being deleted");
  return warnings;
}

}  // namespace

std::optional<KubernetesMeta> read_kubernetes_meta(std::string_view key, std::string_view value) {
  if (!key.starts_with('/')) return std::nullopt;
  // Other programs store JSON too, so it counts only with an apiVersion, a kind and a UID.
  const bool is_marked = kubernetes::is_protobuf(value) || kubernetes::is_encrypted(value);
  const bool may_be_json =
      value.starts_with('{') && value.find("\"apiVersion\"") != std::string_view::npos;
  if (!is_marked && !may_be_json) return std::nullopt;
  const kubernetes::Object object(value);
  if (!is_marked && object.uid().empty()) return std::nullopt;

  KubernetesMeta meta{.kind = object.kind(),
                      .uid = object.uid(),
                      .is_terminating = object.is_terminating(),
                      .is_unreadable = !object.is_readable()};
  for (kubernetes::Owner& owner : object.owners()) meta.owners.push_back(std::move(owner.uid));
  return meta;
}

bool is_change_of_object(const kv::Difference& change) {
  const std::string_view key = change.last.key.view();
  if (change.before) return read_kubernetes_meta(key, change.before->value.view()).has_value();
  return change.last.value && read_kubernetes_meta(key, change.last.value->view());
}

std::vector<std::string> order_owners_first(std::vector<kv::Difference>& changes) {
  if (std::ranges::none_of(changes, is_change_of_object)) return {};

  std::vector<RankedObject> objects(changes.size());
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto& [before, last] = changes[i];
    if (!before) continue;
    objects[i].meta =
        read_kubernetes_meta(last.key.view(), before->value.view()).value_or(KubernetesMeta());
    objects[i].rank = own_rank(objects[i].meta);
  }
  rank_dependents(objects);
  std::vector<std::string> warnings = kubernetes_warnings(changes, objects);

  std::vector<std::size_t> order(changes.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::stable_sort(order, {}, [&objects](std::size_t i) { return objects[i].rank; });
  std::vector<kv::Difference> sorted;
  sorted.reserve(changes.size());
  for (const std::size_t i : order) sorted.push_back(std::move(changes[i]));
  changes = std::move(sorted);
  return warnings;
}

}  // namespace paxledger::client
