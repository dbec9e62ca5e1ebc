// Reads and edits an object as kube-apiserver stores it. Start here to read this module.
//
// Kubernetes stores its built-in kinds as protobuf and all others as JSON, and it may encrypt both.
// The undo, the diff of values and the commands of `kube` must look into these values, but cannot
// ask kube-apiserver, which knows only the present. So this module reads them, and no other code
// knows their bytes. It is a function of its inputs, and takes any bytes without failing.
//
//   stored_value.hpp  tells the three forms apart, and opens the envelope of protobuf
//   protobuf.hpp      splits a message into numbered fields
//   schema.hpp        gives the names and types of those numbers
//   fields.hpp        reads and edits fields by name, in JSON and protobuf alike
//   object.hpp        knows the metadata that every object has
//   owner_order.hpp   puts owners before their dependents
//
// The *content* of an object is what people and their tools write: labels, annotations, and all
// fields beside `metadata` and `status`. The annotations that Kubernetes' own controllers keep are
// not content.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/kubernetes/fields.hpp"
#include "core/kubernetes/stored_value.hpp"

namespace paxledger::kubernetes {

struct Owner {
  std::string api_version;
  std::string kind;
  std::string name;
  std::string uid;
  bool is_controller = false;
};

// Any bytes make an object. One that is encrypted or malformed has no fields.
class Object {
 public:
  explicit Object(std::string_view value);

  [[nodiscard]] bool is_readable() const { return !kind_.empty(); }
  // Tells whether all of its fields have names. It is false for protobuf of an unknown kind.
  [[nodiscard]] bool is_known() const;
  [[nodiscard]] const std::string& api_version() const { return api_version_; }
  [[nodiscard]] const std::string& kind() const { return kind_; }
  [[nodiscard]] const Fields& fields() const { return fields_; }
  [[nodiscard]] const Fields& metadata() const { return metadata_; }
  [[nodiscard]] Fields spec() const { return fields_.part("spec"); }
  [[nodiscard]] Fields status() const { return fields_.part("status"); }
  [[nodiscard]] std::string uid() const { return metadata_.text("uid"); }
  [[nodiscard]] bool is_terminating() const { return metadata_.has("deletionTimestamp"); }
  [[nodiscard]] std::vector<Owner> owners() const;
  [[nodiscard]] bool has_controller() const;

  // Tells whether both are known, and have the same kind, version and encoding.
  [[nodiscard]] bool has_format_of(const Object& other) const;
  // Returns the value of this object with the content of `old`. It keeps its status, UID, owners
  // and finalizers, and its generation rises. Precondition: has_format_of(old).
  [[nodiscard]] std::string with_content_of(const Object& old) const;
  // Returns the value of this object with other fields. Precondition: is_readable().
  [[nodiscard]] std::string with_fields(const Fields& fields) const;

 private:
  std::string api_version_;
  std::string kind_;
  std::string envelope_;  // a protobuf value without its object; empty for JSON
  Fields fields_;
  Fields metadata_;
};

// Values that cannot be read are compared as bytes.
[[nodiscard]] bool has_same_content(std::string_view first, std::string_view second);
[[nodiscard]] bool is_controller_annotation(std::string_view name);

}  // namespace paxledger::kubernetes
