#include "undo/kube/objects/rules.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace paxledger::kube {
namespace {

// The fields of `spec` that tie an object to something that exists, and so cannot go back.
constexpr std::pair<std::string_view, std::string_view> kFixedFields[] = {
    {"daemonsets", "selector"}, {"deployments", "selector"}, {"jobs", "selector"},
    {"minions", "podCIDR"},     {"minions", "providerID"},   {"pods", "ephemeralContainers"},
    {"pods", "nodeName"},       {"replicasets", "selector"}, {"statefulsets", "selector"},
    {kClaims, "resources"},     {kClaims, "volumeName"},     {kDefinitions, "scope"},
    {kVolumes, "capacity"},     {kVolumes, "claimRef"},
};

}  // namespace

bool is_alive(const std::optional<StoredObject>& version) {
  return version && !Object(version->value.view()).is_terminating();
}

bool is_transient(const ObjectName& name, const Object& object) {
  if (name.kind.is_noise() || name.is("ipaddresses") || name.is("leasecandidates") ||
      name.is("volumeattachments")) {
    return true;
  }
  // People write the endpoints of a Service without a selector, and Pods without a controller.
  if (name.is("services/endpoints")) {
    return object.metadata().text_map("labels").contains("endpoints.kubernetes.io/managed-by") ||
           object.metadata()
               .text_map("annotations")
               .contains("endpoints.kubernetes.io/last-change-trigger-time");
  }
  return (name.is("pods") || name.is("endpointslices")) && object.has_controller();
}

bool is_kept_as_history(const ObjectName& name, const Object& object) {
  return (name.is("replicasets") || name.is("controllerrevisions") || name.is("jobs")) &&
         object.has_controller();
}

bool has_finished(const ObjectName& name, const Object& object) {
  if (name.is(kPods)) {
    const std::string phase = object.status().text("phase");
    return phase == "Succeeded" || phase == "Failed";
  }
  if (!name.is(kJobs)) return false;
  return std::ranges::any_of(object.status().parts("conditions"), [](const Fields& condition) {
    const std::string type = condition.text("type");
    return (type == "Complete" || type == "Failed") && condition.text("status") == "True";
  });
}

bool is_expiring_job(const ObjectName& name, const Object& object) {
  return name.is(kJobs) && object.spec().has("ttlSecondsAfterFinished") &&
         has_finished(name, object);
}

bool is_same_object(std::string_view first, std::string_view second) {
  if (first == second) return true;
  const std::string uid = Object(first).uid();
  return !uid.empty() && uid == Object(second).uid();
}

bool is_full_replacement(const ObjectName& name, std::string_view old, std::string_view present) {
  if (name.is("configmaps") && name.name == "kube-root-ca.crt") return true;
  return is_kept_as_history(name, Object(present)) || has_same_content(old, present);
}

std::string obstacle_to_revert(const ObjectName& name, const Object& old, const Object& present) {
  if (!present.is_known()) return "this program does not know the fields of its kind";
  if (!present.has_format_of(old)) {
    return "it is now stored in another version or encoding; apply the output of `kube get`";
  }
  if (!name.kind.is_custom && present.fields().number("immutable") != 0) {
    const auto is_kept = [&](const char* map) {
      return old.fields().text_map(map) == present.fields().text_map(map);
    };
    if (old.fields().number("immutable") == 0 || !is_kept("data") || !is_kept("binaryData")) {
      return "it is immutable";
    }
  }
  const Fields before = old.spec();
  const Fields now = present.spec();
  for (const auto& [folder, field] : kFixedFields) {
    if (name.is(folder) && before.raw(field) != now.raw(field)) {
      return fmt::format("its spec.{} has changed, which cannot be taken back", field);
    }
  }
  if (name.is(kServices) && before.has("clusterIP") && now.has("clusterIP") &&
      before.raw("clusterIP") != now.raw("clusterIP")) {
    return "it has another cluster address now";
  }
  if (name.is("pods") && old.uid() != present.uid()) return "it is another Pod now";
  if (deletes_claims_when_scaled(name, old) &&
      (before.number("replicas") < now.number("replicas") ||
       !deletes_claims_when_scaled(name, present))) {
    return "its whenScaled policy would delete claims; set Retain on their volumes, and edit it "
           "with kubectl";
  }
  if (name.is(kDefinitions)) {
    for (const std::string& stored : present.status().texts("storedVersions")) {
      if (std::ranges::count(versions_of(old), stored) > 0) continue;
      return fmt::format("objects may be stored in version {}, which the old definition lacks",
                         stored);
    }
  }
  return {};
}

bool deletes_claims_when_scaled(const ObjectName& name, const Object& object) {
  return name.is("statefulsets") &&
         object.spec().part("persistentVolumeClaimRetentionPolicy").text("whenScaled") == "Delete";
}

std::vector<std::string> versions_of(const Object& definition) {
  std::vector<std::string> names;
  for (const Fields& version : definition.spec().parts("versions"))
    names.push_back(version.text("name"));
  return names;
}

}  // namespace paxledger::kube
