#include "tools/kube/object.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "tools/value_diff/document.hpp"
#include "tools/value_diff/text_lines.hpp"

namespace paxledger::kube {
namespace {

constexpr const char* kTemplateGeneration = "deprecated.daemonset.template.generation";

Fields::TextMap content_annotations(const Object& object) {
  Fields::TextMap annotations = object.metadata().text_map("annotations");
  std::erase_if(annotations, [](const auto& each) { return is_controller_annotation(each.first); });
  return annotations;
}

std::string content_fields(const Object& object) {
  Fields fields = object.fields();
  fields.erase("metadata");
  fields.erase("status");
  return fields.encode();
}

}  // namespace

Object::Object(std::string_view value) {
  using value_diff::MessageSchema;
  static const MessageSchema envelope_schema{{1, {"type"}}, {2, {"object"}}};
  static const MessageSchema type_schema{{1, {"apiVersion"}}, {2, {"kind"}}};
  std::optional<Fields> fields;
  std::optional<Fields> type;
  if (value.starts_with(value_diff::kKubernetesMagic)) {
    value.remove_prefix(value_diff::kKubernetesMagic.size());
    envelope_ = Fields::of_protobuf(value, envelope_schema).value_or(Fields());
    type = Fields::of_protobuf(envelope_.raw("type"), type_schema);
    if (!type) return;
    const MessageSchema& own =
        value_diff::schema_of(type->text("apiVersion") + "." + type->text("kind"));
    const MessageSchema& common = value_diff::schema_of("meta.k8s.io/v1.PartialObjectMetadata");
    fields = Fields::of_protobuf(envelope_.raw("object"), own.empty() ? common : own);
  } else {
    fields = Fields::of_json(value);
  }
  if (!fields || !fields->has("metadata")) return;
  api_version_ = (type ? *type : *fields).text("apiVersion");
  kind_ = (type ? *type : *fields).text("kind");
  if (kind_.empty()) return;
  fields_ = std::move(*fields);
  metadata_ = fields_.part("metadata");
}

bool Object::is_known() const {
  return is_readable() &&
         (fields_.is_json() || !value_diff::schema_of(api_version_ + "." + kind_).empty());
}

std::vector<Owner> Object::owners() const {
  std::vector<Owner> found;
  for (const Fields& each : metadata_.parts("ownerReferences")) {
    found.push_back({each.text("apiVersion"), each.text("kind"), each.text("name"),
                     each.text("uid"), each.number("controller") != 0});
  }
  return found;
}

bool Object::has_controller() const {
  return std::ranges::any_of(owners(), &Owner::is_controller);
}

bool Object::has_format_of(const Object& other) const {
  return is_known() && kind_ == other.kind_ && api_version_ == other.api_version_ &&
         fields_.is_json() == other.fields_.is_json();
}

std::string Object::with_content_of(const Object& old) const {
  Fields::TextMap annotations = content_annotations(old);
  for (const auto& each : metadata_.text_map("annotations")) {
    if (is_controller_annotation(each.first)) annotations.insert(each);
  }
  // A DaemonSet replaces its Pods only if this number changes together with its template.
  const auto counter = annotations.find(kTemplateGeneration);
  if (counter != annotations.end() && spec().raw("template") != old.spec().raw("template")) {
    counter->second = std::to_string(std::strtoull(counter->second.c_str(), nullptr, 10) + 1);
  }
  Fields merged = metadata_;
  merged.set_text_map("annotations", annotations);
  merged.copy("labels", old.metadata_);
  // Server-side apply needs to know who owns the fields that return.
  merged.copy("managedFields", old.metadata_);
  const std::uint64_t generation = metadata_.number("generation");
  if (generation > 0) merged.set_number("generation", generation + 1);

  Fields whole = old.fields_;
  whole.set_part("metadata", merged);
  whole.copy("status", fields_);
  return with_fields(whole);
}

std::string Object::with_fields(const Fields& fields) const {
  if (fields.is_json()) return fields.encode() + "\n";
  Fields envelope = envelope_;
  envelope.set_part("object", fields);
  return std::string(value_diff::kKubernetesMagic) + envelope.encode();
}

bool has_same_content(std::string_view first, std::string_view second) {
  if (first == second) return true;
  const Object one(first);
  const Object other(second);
  return one.is_readable() && other.is_readable() && content_fields(one) == content_fields(other) &&
         one.metadata().text_map("labels") == other.metadata().text_map("labels") &&
         content_annotations(one) == content_annotations(other);
}

bool is_controller_annotation(std::string_view name) {
  constexpr std::string_view kPrefixes[] = {
      "autoscaling.alpha.kubernetes.io/conditions",
      "autoscaling.alpha.kubernetes.io/current-metrics",
      "control-plane.alpha.kubernetes.io/leader",
      "deployment.kubernetes.io/",
      "endpoints.kubernetes.io/",
      "pv.kubernetes.io/bind-completed",
      "pv.kubernetes.io/bound-by-controller",
      "volume.kubernetes.io/",
      kTemplateGeneration,
  };
  return std::ranges::any_of(kPrefixes,
                             [name](std::string_view each) { return name.starts_with(each); });
}

std::string encryption_key_of(std::string_view value) {
  constexpr std::size_t kHeaderBytesMax = 300;
  if (!is_encrypted(value)) return "identity";
  std::string_view header = value.substr(std::string_view("k8s:enc:").size(), kHeaderBytesMax);
  const std::string_view provider = value_diff::take_until(header, ':');
  const std::string_view version = value_diff::take_until(header, ':');
  return fmt::format("{}:{}:{}", provider, version, value_diff::take_until(header, ':'));
}

}  // namespace paxledger::kube
