// Tells apart the three forms in which kube-apiserver stores an object, and opens their wrappers.
//
//   value    := JSON | "k8s\0" envelope | "k8s:enc:" provider ":" version ":" key ":" ciphertext
//   envelope := 1:{ 1:apiVersion 2:kind } 2:object        protobuf; Kubernetes calls it Unknown
//
// The views in the results point into the value.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace paxledger::kubernetes {

// Both look only at the first bytes.
[[nodiscard]] bool is_protobuf(std::string_view value);
[[nodiscard]] bool is_encrypted(std::string_view value);

struct Envelope {
  std::string_view api_version;
  std::string_view kind;
  std::string_view object;  // It is a row of whole fields.
};

// Returns nothing if the value is not protobuf, is damaged, or names no kind.
[[nodiscard]] std::optional<Envelope> read_envelope(std::string_view value);

// Returns the value with another object in its envelope. Precondition: is_protobuf(value).
[[nodiscard]] std::string replace_object(std::string_view value, std::string_view object);

struct Encryption {
  std::string_view provider;
  std::string_view version;
  std::string_view key;  // The provider `kms` names its plugin here.
};

// Precondition: is_encrypted(value).
[[nodiscard]] Encryption read_encryption(std::string_view value);

// Returns a text such as "aescbc:v1:NAME", or "identity" for a value that is not encrypted.
[[nodiscard]] std::string encryption_key_of(std::string_view value);

}  // namespace paxledger::kubernetes
