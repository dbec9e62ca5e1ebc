#include "core/kubernetes/object.hpp"

#include <algorithm>
#include <cstdlib>

namespace paxledger::kubernetes {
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

// Every kind has its metadata in the same field, so that of an unknown kind can be read too.
std::optional<Fields> fields_in(const Envelope& envelope) {
  const MessageSchema& own = schema_of(envelope.api_version, envelope.kind);
  const MessageSchema& common = schema_of("meta.k8s.io/v1.PartialObjectMetadata");
  return Fields::of_protobuf(envelope.object, own.empty() ? common : own);
}

}  // namespace

Object::Object(std::string_view value) {
  const std::optional<Envelope> envelope = read_envelope(value);
  auto fields = envelope ? fields_in(*envelope) : Fields::of_json(value);
  if (!fields || !fields->has("metadata")) return;
  api_version_ = envelope ? std::string(envelope->api_version) : fields->text("apiVersion");
  kind_ = envelope ? std::string(envelope->kind) : fields->text("kind");
  if (kind_.empty()) return;
  if (envelope) envelope_ = replace_object(value, {});
  fields_ = std::move(*fields);
  metadata_ = fields_.part("metadata");
}

bool Object::is_known() const {
  return is_readable() && (fields_.is_json() || !schema_of(api_version_, kind_).empty());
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
  return replace_object(envelope_, fields.encode());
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

}  // namespace paxledger::kubernetes
