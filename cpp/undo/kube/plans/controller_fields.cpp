#include "undo/kube/plans/controller_fields.hpp"

#include <algorithm>

#include "base/try.hpp"

namespace paxledger::kube {
namespace {

// A controller sets these fields of `spec` if they are empty.
constexpr std::pair<std::string_view, std::string_view> kFilledFields[] = {
    {kClaims, "storageClassName"}, {kClaims, "volumeName"}, {kPods, "nodeName"},
    {kVolumes, "claimRef"},        {"minions", "podCIDR"},  {"minions", "podCIDRs"},
    {"minions", "providerID"},
};

constexpr std::string_view kScalableFolders[] = {"controllers", "deployments", "replicasets",
                                                 "statefulsets"};

struct ControllerFields {
  std::vector<std::string_view> in_spec;
  bool has_rules = false;

  [[nodiscard]] bool empty() const { return in_spec.empty() && !has_rules; }
};

bool can_have_controller_fields(const Row& row) {
  const auto is_its_kind = [&row](const auto& each) { return row.name.is(each.first); };
  return !row.autoscaler.empty() || row.name.is("clusterroles") ||
         std::ranges::any_of(kFilledFields, is_its_kind);
}

ControllerFields controller_fields_of(const Row& row, const Object& earlier, const Object& later) {
  ControllerFields fields;
  if (!later.has_format_of(earlier)) return fields;
  if (!row.autoscaler.empty()) fields.in_spec.emplace_back("replicas");
  const Fields spec = earlier.spec();
  for (const auto& [folder, field] : kFilledFields) {
    if (row.name.is(folder) && !spec.has(field)) fields.in_spec.push_back(field);
  }
  fields.has_rules = row.name.is("clusterroles") && earlier.fields().has("aggregationRule") &&
                     later.fields().has("aggregationRule");
  return fields;
}

std::string with_fields_of(const Object& object, const Object& source,
                           const ControllerFields& taken) {
  Fields fields = object.fields();
  if (taken.has_rules) fields.copy("rules", source.fields());
  if (!taken.in_spec.empty()) {
    Fields spec = object.spec();
    for (const std::string_view field : taken.in_spec) spec.copy(field, source.spec());
    fields.set_part("spec", spec);
  }
  return object.with_fields(fields);
}

}  // namespace

SharedBytes content_for(const Row& row, std::string_view present) {
  if (!can_have_controller_fields(row)) return row.old->value;
  const Object earlier(row.old->value.view());
  const Object later(present);
  const ControllerFields fields = controller_fields_of(row, earlier, later);
  return fields.empty() ? row.old->value : SharedBytes(with_fields_of(earlier, later, fields));
}

bool has_same_own_content(const Row& row, std::string_view earlier, std::string_view later) {
  if (has_same_content(earlier, later)) return true;
  if (!can_have_controller_fields(row)) return false;
  const Object first(earlier);
  const Object second(later);
  const ControllerFields fields = controller_fields_of(row, first, second);
  // An edit sorts the members of JSON, so both sides get one.
  return !fields.empty() && has_same_content(with_fields_of(first, second, fields),
                                             with_fields_of(second, second, fields));
}

Result<void> Autoscalers::read(const std::string& namespace_name) {
  if (by_namespace_.contains(namespace_name)) return {};
  std::vector<Autoscaler>& found = by_namespace_[namespace_name];
  const std::string folder = kinds_.key_of("horizontalpodautoscalers", namespace_name, "");
  return store_.scan(kv::KeyRange::of_prefix(folder), state_, [&](const kv::ScanItem& item) {
    const Object object(item.value.view());
    const Fields spec = object.spec();
    const Fields target = spec.part("scaleTargetRef");
    // An operator such as KEDA owns its autoscaler, and does the step to zero itself.
    const bool scales_to_zero =
        object.has_controller() || (spec.has("minReplicas") && spec.number("minReplicas") == 0);
    found.push_back({std::string(item.key.view().substr(folder.size())),
                     kinds_.find(target.text("apiVersion"), target.text("kind")),
                     target.text("name"), scales_to_zero, is_encrypted(item.value.view())});
    return true;
  });
}

Result<void> Autoscalers::mark(Row& row, std::string_view value) {
  const Kind& kind = row.name.kind;
  if (row.name.namespace_name.empty()) return {};
  if (!kind.is_custom && std::ranges::count(kScalableFolders, kind.folder) == 0) return {};
  const Fields spec = Object(value).spec();
  if (!spec.has("replicas")) return {};
  RETURN_IF_ERROR(read(row.name.namespace_name));
  for (const Autoscaler& each : by_namespace_.at(row.name.namespace_name)) {
    // The target of an encrypted one is unknown, but tools give both the same name.
    const bool is_target = each.is_encrypted
                               ? each.name == row.name.name
                               : each.kind != nullptr && row.name.is(each.kind->folder) &&
                                     each.target == row.name.name;
    // Otherwise only a person sets 0, which turns the autoscaler off.
    if (is_target && (spec.number("replicas") > 0 || each.scales_to_zero))
      row.autoscaler = each.name;
  }
  return {};
}

}  // namespace paxledger::kube
