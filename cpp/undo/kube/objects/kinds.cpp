#include "undo/kube/objects/kinds.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "base/text.hpp"
#include "cmdline/arguments/words.hpp"
#include "undo/value_diff/text_lines.hpp"

namespace paxledger::kube {
namespace {

// Each kind is written as singular[,short name…].
struct BuiltInGroup {
  std::string_view name;
  std::string_view namespaced;
  std::string_view outside;
};

constexpr BuiltInGroup kBuiltIn[] = {
    {"",
     "configmap,cm endpoints,ep event,ev limitrange,limits persistentvolumeclaim,pvc pod,po "
     "podtemplate replicationcontroller,rc resourcequota,quota secret serviceaccount,sa "
     "service,svc",
     "namespace,ns node,no persistentvolume,pv"},
    {"admissionregistration.k8s.io", "",
     "mutatingadmissionpolicy mutatingadmissionpolicybinding mutatingwebhookconfiguration "
     "validatingadmissionpolicy validatingadmissionpolicybinding validatingwebhookconfiguration"},
    {"apiextensions.k8s.io", "", "customresourcedefinition,crd,crds"},
    {"apiregistration.k8s.io", "", "apiservice"},
    {"apps", "controllerrevision daemonset,ds deployment,deploy replicaset,rs statefulset,sts", ""},
    {"autoscaling", "horizontalpodautoscaler,hpa", ""},
    {"batch", "cronjob,cj job", ""},
    {"certificates.k8s.io", "podcertificaterequest",
     "certificatesigningrequest,csr clustertrustbundle"},
    {"coordination.k8s.io", "lease leasecandidate", ""},
    {"discovery.k8s.io", "endpointslice", ""},
    {"flowcontrol.apiserver.k8s.io", "", "flowschema prioritylevelconfiguration"},
    {"networking.k8s.io", "ingress,ing networkpolicy,netpol",
     "ingressclass ipaddress,ip servicecidr"},
    {"node.k8s.io", "", "runtimeclass"},
    {"policy", "poddisruptionbudget,pdb", ""},
    {"rbac.authorization.k8s.io", "role rolebinding", "clusterrole clusterrolebinding"},
    {"resource.k8s.io", "resourceclaim resourceclaimtemplate",
     "deviceclass devicetaintrule resourceslice"},
    {"scheduling.k8s.io", "", "priorityclass,pc"},
    {"storage.k8s.io", "csistoragecapacity",
     "csidriver csinode storageclass,sc volumeattachment volumeattributesclass,vac"},
};

constexpr std::pair<std::string_view, std::string_view> kOtherFolders[] = {
    {"apiservice", "apiregistration.k8s.io/apiservices"},
    {"customresourcedefinition", kDefinitions},
    {"endpoints", "services/endpoints"},
    {"ingress", "ingress"},
    {"node", "minions"},
    {"replicationcontroller", "controllers"},
    {"service", kServices},
};

constexpr std::string_view kCategoryAll[] = {
    "cronjob", "daemonset",  "deployment", "horizontalpodautoscaler",
    "job",     "pod",        "replicaset", "replicationcontroller",
    "service", "statefulset"};

std::string plural_of(const std::string& singular) {
  if (singular.ends_with("ss")) return singular + "es";
  if (singular.ends_with('y')) return singular.substr(0, singular.size() - 1) + "ies";
  return singular.ends_with('s') ? singular : singular + "s";
}

Kind built_in_kind(std::string_view group, std::string_view names, Kind::Scope scope) {
  const std::string singular(take_until(names, ','));
  Kind kind{plural_of(singular), singular, plural_of(singular), std::string(group), scope};
  if (!names.empty()) kind.aliases = split(names, ',');
  if (std::ranges::count(kCategoryAll, singular) > 0) kind.categories = {"all"};
  for (const auto& [name, folder] : kOtherFolders) {
    if (name == singular) kind.folder = folder;
  }
  return kind;
}

// `qualifier` is empty, the beginning of a group, or a version and a group.
bool is_in_group(const Kind& kind, std::string_view qualifier) {
  if (qualifier.empty() || (kind.group + ".").starts_with(std::string(qualifier) + "."))
    return true;
  const std::string_view version = take_until(qualifier, '.');
  return version.size() > 1 && version[0] == 'v' &&
         std::isdigit(static_cast<unsigned char>(version[1])) != 0 && qualifier == kind.group;
}

}  // namespace

std::string Kind::text() const {
  return group.empty() ? singular : singular + "." + group;
}

Kinds::Kinds(std::string_view prefix) : prefix_("/") {
  for (const std::string& part : split(prefix, '/')) {
    if (!part.empty()) prefix_.append(part).push_back('/');
  }
  const auto add = [this](std::string_view group, std::string_view list, Kind::Scope scope) {
    while (!list.empty()) {
      const Kind kind = built_in_kind(group, take_until(list, ' '), scope);
      kinds_.emplace(kind.folder, kind);
    }
  };
  for (const BuiltInGroup& group : kBuiltIn) {
    add(group.name, group.namespaced, Kind::Scope::namespaced);
    add(group.name, group.outside, Kind::Scope::cluster);
  }
}

void Kinds::define(std::string_view key, std::string_view value) {
  std::string_view group = key.substr(key.rfind('/') + 1);
  const std::string plural(take_until(group, '.'));
  if (plural.empty() || group.find('.') == std::string_view::npos) return;
  Kind kind{fmt::format("{}/{}", group, plural), plural, plural, std::string(group)};
  kind.is_custom = true;
  const Fields spec = Object(value).spec();
  if (const Fields names = spec.part("names"); names.has("kind")) {
    kind.singular = lower_ascii(names.text("kind"));
    kind.scope = spec.text("scope") == "Cluster" ? Kind::Scope::cluster : Kind::Scope::namespaced;
    kind.aliases = names.texts("shortNames");
    if (names.has("singular")) kind.aliases.push_back(names.text("singular"));
    kind.categories = names.texts("categories");
  }
  kinds_.emplace(kind.folder, kind);
}

std::optional<ObjectName> Kinds::name_of(std::string_view key) const {
  if (prefix_ == kOpenShiftPrefix && key.starts_with(kOpenShiftNamespaces)) {
    const std::string name(key.substr(kOpenShiftNamespaces.size()));
    if (name.empty() || name.find('/') != std::string::npos) return {};
    return ObjectName{kinds_.find(kNamespaces)->second, "", name};
  }
  if (!key.starts_with(prefix_)) return {};
  const arguments::Words parts = split(key.substr(prefix_.size()), '/');
  if (std::ranges::count(parts, std::string()) > 0) return {};
  if (std::ranges::count(kInternalFolders, parts[0]) > 0) return {};
  const bool has_group = parts[0].find('.') != std::string::npos;
  const std::size_t depth = has_group || parts[0] == "services" ? 2 : 1;
  if (parts.size() <= depth || parts.size() > depth + 2) return {};

  const std::string folder = depth == 1 ? parts[0] : parts[0] + "/" + parts[1];
  const std::string& plural = parts[depth - 1];
  const auto known = kinds_.find(folder);
  Kind kind = known != kinds_.end() ? known->second
                                    : Kind{folder, plural, plural, has_group ? parts[0] : ""};
  const bool has_namespace = parts.size() == depth + 2;
  if (kind.scope == (has_namespace ? Kind::Scope::cluster : Kind::Scope::namespaced)) return {};
  return ObjectName{std::move(kind), has_namespace ? parts[depth] : "", parts.back()};
}

std::string Kinds::key_of(std::string_view folder, std::string_view namespace_name,
                          std::string_view name) const {
  if (prefix_ == kOpenShiftPrefix && folder == kNamespaces)
    return fmt::format("{}{}", kOpenShiftNamespaces, name);
  return fmt::format("{}{}/{}{}{}", prefix_, folder, namespace_name,
                     namespace_name.empty() ? "" : "/", name);
}

Result<std::vector<Kind>> Kinds::resolve(std::string_view word) const {
  const std::string lower = lower_ascii(word);
  std::string_view qualifier = lower;
  const std::string name(take_until(qualifier, '.'));
  std::vector<Kind> named;
  std::vector<Kind> category;
  arguments::Words known;
  for (const auto& [folder, kind] : kinds_) {
    known.push_back(kind.plural);
    if (std::ranges::count(kind.categories, lower) > 0) category.push_back(kind);
    const bool has_name =
        name == kind.singular || name == kind.plural || std::ranges::count(kind.aliases, name) > 0;
    if (!has_name || !is_in_group(kind, qualifier)) continue;
    // As in kubectl, a built-in kind wins over a custom one of the same name.
    if (!kind.is_custom || qualifier == kind.group) return std::vector{kind};
    named.push_back(kind);
  }
  if (named.size() == 1) return named;
  if (named.empty() && !category.empty()) return category;
  if (named.empty()) {
    return Error{ErrorCode::configuration,
                 fmt::format("unknown kind '{}'{}", word,
                             arguments::did_you_mean(arguments::closest(name, known)))};
  }
  known.clear();
  for (const Kind& kind : named) known.push_back(kind.text());
  return Error{ErrorCode::configuration, fmt::format("several kinds are called '{}'{}", word,
                                                     arguments::did_you_mean(known))};
}

const Kind* Kinds::find(std::string_view api_version, std::string_view kind) const {
  const std::size_t slash = api_version.find('/');
  const std::string_view group = api_version.substr(0, slash == std::string_view::npos ? 0 : slash);
  const std::string singular = lower_ascii(kind);
  for (const auto& [folder, each] : kinds_) {
    if (each.singular == singular && each.group == group) return &each;
  }
  return nullptr;
}

std::string Kinds::key_of(const Owner& owner, std::string_view namespace_name) const {
  const Kind* kind = find(owner.api_version, owner.kind);
  if (kind == nullptr || prefix_ == kOpenShiftPrefix) return {};
  const std::string key =
      key_of(kind->folder, kind->scope == Kind::Scope::cluster ? "" : namespace_name, owner.name);
  return name_of(key) ? key : std::string();
}

std::string Kinds::definition_of(const Kind& kind) const {
  return key_of(kDefinitions, "", kind.plural + "." + kind.group);
}

}  // namespace paxledger::kube
