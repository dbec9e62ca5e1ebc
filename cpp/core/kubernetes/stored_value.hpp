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
  std::string_view object;  // a sequence of complete protobuf fields
};

// Returns nothing if the value is not protobuf, is damaged, or names no kind.
[[nodiscard]] std::optional<Envelope> read_envelope(std::string_view value);

// Returns the value with another object in its envelope. Precondition: is_protobuf(value).
[[nodiscard]] std::string replace_object(std::string_view value, std::string_view object);

// The name of a key can have colons, as those of k3s do, and random bytes follow it. So a value
// alone does not tell for certain where the name ends.
struct Encryption {
  std::string_view provider;
  std::string_view version;
  std::string_view key;  // the most likely name; the provider `kms` names its plugin here
  // The longest name that is possible. About one in 200 ends with a few bytes of the ciphertext.
  std::string_view longest_key;

  // Tells whether kube-apiserver would try a key of this name.
  [[nodiscard]] bool fits(std::string_view name) const;
  // Tells whether the names are equal, apart from a short end that may be ciphertext.
  [[nodiscard]] bool has_key_of(const Encryption& other) const;
};

// A value that is not encrypted has only the key "identity".
[[nodiscard]] Encryption read_encryption(std::string_view value);

}  // namespace paxledger::kubernetes
