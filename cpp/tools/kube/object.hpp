// An object as kube-apiserver stores it.
//
//   value := JSON | "k8s\0" envelope | "k8s:enc:" provider ":" version ":" key ":" ciphertext
//
// Its *content* is what people and their tools write: labels, annotations, and all fields beside
// `metadata` and `status`. The annotations that Kubernetes' own controllers keep are not content.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tools/kube/fields.hpp"

namespace paxledger::kube {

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
  // Returns the value of this object with other fields.
  [[nodiscard]] std::string with_fields(const Fields& fields) const;

 private:
  std::string api_version_;
  std::string kind_;
  Fields envelope_;
  Fields fields_;
  Fields metadata_;
};

// Values that cannot be read are compared as bytes.
[[nodiscard]] bool has_same_content(std::string_view first, std::string_view second);
[[nodiscard]] bool is_controller_annotation(std::string_view name);

[[nodiscard]] inline bool is_encrypted(std::string_view value) {
  return value.starts_with("k8s:enc:");
}
// Returns "aescbc:v1:NAME", or "identity" for a value that is not encrypted.
[[nodiscard]] std::string encryption_key_of(std::string_view value);

}  // namespace paxledger::kube
