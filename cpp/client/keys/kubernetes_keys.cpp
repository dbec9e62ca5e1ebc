// kube-apiserver stores JSON, "k8s:enc:" and a cipher text, or "k8s\0" and this protobuf:
//
//   envelope := 1:{ 2:kind } 2:{ 1:metadata }
//   metadata := 5:uid 9:deletionTimestamp { 13:{ 4:uid of an owner } }*
#include "client/keys/kubernetes_keys.hpp"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <numeric>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/json/text.hpp"
#include "client/keys/writes.hpp"

namespace paxledger::client {
namespace {

// Returns the strings or messages with this number, or none if the message is damaged.
std::vector<std::string_view> protobuf_fields(std::string_view message, std::uint64_t number) {
  enum WireType : std::uint8_t { varint = 0, fixed64 = 1, sized = 2, fixed32 = 5 };
  std::vector<std::string_view> found;
  ByteReader in(message);
  while (!in.empty()) {
    const std::uint64_t tag = in.varint();
    const std::uint64_t type = tag % 8;
    if (type == sized) {
      const std::string_view bytes = in.varint_sized();
      if (tag / 8 == number) found.push_back(bytes);
    } else if (type == varint) {
      in.varint();
    } else if (type == fixed64 || type == fixed32) {
      in.bytes(type == fixed64 ? 8 : 4);
    } else {
      in.fail();
    }
  }
  if (in.failed()) found.clear();
  return found;
}

std::string_view protobuf_field(std::string_view message, std::uint64_t number) {
  const std::vector<std::string_view> found = protobuf_fields(message, number);
  return found.empty() ? std::string_view() : found.back();
}

KubernetesMeta meta_of_protobuf(std::string_view envelope) {
  const std::string_view metadata = protobuf_field(protobuf_field(envelope, 2), 1);
  if (metadata.empty()) return {.is_unreadable = true};
  KubernetesMeta meta{.kind = std::string(protobuf_field(protobuf_field(envelope, 1), 2)),
                      .uid = std::string(protobuf_field(metadata, 5)),
                      .is_terminating = !protobuf_field(metadata, 9).empty()};
  for (const std::string_view owner : protobuf_fields(metadata, 13)) {
    meta.owners.emplace_back(protobuf_field(owner, 4));
  }
  return meta;
}

std::optional<KubernetesMeta> meta_of_json(std::string_view text) {
  const auto string_at = [](const nlohmann::json& object, const char* name) {
    const auto found = object.find(name);
    return found != object.end() && found->is_string() ? found->get<std::string>() : std::string();
  };
  if (!text.starts_with('{') || text.find("\"apiVersion\"") == std::string_view::npos) return {};
  const auto object = json::parse<nlohmann::json>(text);
  const auto metadata = object.find("metadata");
  if (metadata == object.end()) return {};
  KubernetesMeta meta{.kind = string_at(object, "kind"),
                      .uid = string_at(*metadata, "uid"),
                      .is_terminating = !string_at(*metadata, "deletionTimestamp").empty()};
  if (meta.kind.empty() || meta.uid.empty()) return {};
  if (const auto owners = metadata->find("ownerReferences"); owners != metadata->end()) {
    for (const nlohmann::json& owner : *owners) meta.owners.push_back(string_at(owner, "uid"));
  }
  return meta;
}

// One change of an undo. Lower ranks are written first.
struct RankedObject {
  static constexpr std::size_t kDeleted = 0;
  static constexpr std::size_t kDefinition = 1;
  static constexpr std::size_t kPlain = 2;  // Each generation of dependents has one more.
  static constexpr std::size_t kInCircle = SIZE_MAX - 1;
  static constexpr std::size_t kUnreadable = SIZE_MAX;

  KubernetesMeta meta;  // of the value that the key gets
  std::size_t rank = kDeleted;
  std::size_t unranked_owners = 0;
  std::vector<RankedObject*> dependents;
};

std::size_t own_rank(const KubernetesMeta& meta) {
  if (meta.is_unreadable) return RankedObject::kUnreadable;
  const bool defines = meta.kind == "Namespace" || meta.kind == "CustomResourceDefinition";
  return defines ? RankedObject::kDefinition : RankedObject::kPlain;
}

// Raises the rank of each dependent above those of its owners (Kahn's algorithm).
void rank_dependents(std::vector<RankedObject>& objects) {
  std::map<std::string_view, RankedObject*> by_uid;
  for (RankedObject& object : objects) {
    if (!object.meta.uid.empty()) by_uid[object.meta.uid] = &object;
  }
  std::vector<RankedObject*> ranked;
  for (RankedObject& object : objects) {
    for (const std::string& uid : object.meta.owners) {
      const auto owner = by_uid.find(uid);
      if (owner == by_uid.end()) continue;
      owner->second->dependents.push_back(&object);
      ++object.unranked_owners;
    }
    if (object.unranked_owners == 0) ranked.push_back(&object);
  }
  while (!ranked.empty()) {
    const RankedObject* const owner = ranked.back();
    ranked.pop_back();
    for (RankedObject* const dependent : owner->dependents) {
      dependent->rank = std::max(dependent->rank, owner->rank + 1);
      if (--dependent->unranked_owners == 0) ranked.push_back(dependent);
    }
  }
  for (RankedObject& object : objects) {
    if (object.unranked_owners > 0) object.rank = RankedObject::kInCircle;
  }
}

std::vector<std::string> kubernetes_warnings(const std::vector<kv::Difference>& changes,
                                             const std::vector<RankedObject>& objects) {
  std::vector<std::string> warnings{
      "the plan has objects of Kubernetes. It sets their keys back whoever changed them, and "
      "controllers may delete them again. Prefer `paxledger kube undelete` or `paxledger kube "
      "undo`, which check the result"};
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
  constexpr std::string_view kProtobufMagic{"k8s\0", 4};
  if (!key.starts_with('/')) return std::nullopt;
  if (value.starts_with("k8s:enc:")) return KubernetesMeta{.is_unreadable = true};
  if (!value.starts_with(kProtobufMagic)) return meta_of_json(value);
  return meta_of_protobuf(value.substr(kProtobufMagic.size()));
}

std::vector<std::string> order_owners_first(std::vector<kv::Difference>& changes) {
  const auto meta_of = [](const kv::Difference& change) {
    const SharedBytes& value = change.before ? change.before->value : *change.last.value;
    return read_kubernetes_meta(change.last.key.view(), value.view());
  };
  const auto is_object = [&](const kv::Difference& change) {
    return (change.before || change.last.value) && meta_of(change).has_value();
  };
  if (std::ranges::none_of(changes, is_object)) return {};

  std::vector<RankedObject> objects(changes.size());
  for (std::size_t i = 0; i < changes.size(); ++i) {
    if (!changes[i].before) continue;
    objects[i].meta = meta_of(changes[i]).value_or(KubernetesMeta());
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
