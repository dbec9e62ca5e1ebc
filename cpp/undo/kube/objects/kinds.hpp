// The kinds of Kubernetes' objects, and the keys under which kube-apiserver stores them.
//
//   key    := prefix folder "/" [ namespace "/" ] name
//   folder := plural | group "/" plural             a few built-in kinds have other folders
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "undo/kube/objects/object.hpp"

namespace paxledger::kube {

inline constexpr std::string_view kDefaultPrefix = "/registry/";
// OpenShift has a second API server in the same etcd, which uses the namespaces of kube-apiserver.
inline constexpr std::string_view kOpenShiftPrefix = "/openshift.io/";
inline constexpr std::string_view kOpenShiftNamespaces = "/kubernetes.io/namespaces/";

// The folders of the kinds that have rules of their own.
inline constexpr std::string_view kNamespaces = "namespaces";
inline constexpr std::string_view kDefinitions = "apiextensions.k8s.io/customresourcedefinitions";
inline constexpr std::string_view kServices = "services/specs";
inline constexpr std::string_view kVolumes = "persistentvolumes";
inline constexpr std::string_view kClaims = "persistentvolumeclaims";
inline constexpr std::string_view kJobs = "jobs";
inline constexpr std::string_view kPods = "pods";

struct Kind {
  enum class Scope : std::uint8_t { namespaced, cluster, unknown };

  std::string folder;
  std::string singular;  // the kind in lower case
  std::string plural;
  std::string group;
  Scope scope = Scope::unknown;
  std::vector<std::string> aliases;     // short names
  std::vector<std::string> categories;  // such as "all"
  bool is_custom = false;

  // Returns "deployment.apps", as kubectl prints it.
  [[nodiscard]] std::string text() const;
  // Leases and events change all the time. They are read only if a selection names their kind.
  [[nodiscard]] bool is_noise() const { return folder == "leases" || folder == "events"; }
};

// The parts of a name come from a key, so they must be escaped for printing.
struct ObjectName {
  Kind kind;
  std::string namespace_name;  // the namespace; empty for an object outside namespaces
  std::string name;

  // Returns "deployment.apps/web".
  [[nodiscard]] std::string text() const { return kind.text() + "/" + name; }
  // Returns " in namespace 'shop'", or an empty text.
  [[nodiscard]] std::string place_text() const {
    return namespace_name.empty() ? "" : " in namespace '" + namespace_name + "'";
  }
  [[nodiscard]] bool is(std::string_view folder) const { return kind.folder == folder; }
};

class Kinds {
 public:
  // Knows the built-in kinds. `prefix` is kube-apiserver's --etcd-prefix; its slashes are optional.
  explicit Kinds(std::string_view prefix = kDefaultPrefix);

  // Adds the kind of a stored CustomResourceDefinition, unless it is known. If the value cannot be
  // read, the key still gives the plural and the group.
  void define(std::string_view key, std::string_view value);

  // Returns nothing if the key is not that of an object. An unknown kind is named by its folder.
  [[nodiscard]] std::optional<ObjectName> name_of(std::string_view key) const;
  // With an empty name, this is the prefix of all such keys.
  [[nodiscard]] std::string key_of(std::string_view folder, std::string_view namespace_name,
                                   std::string_view name) const;

  // Resolves a word as kubectl does: "deploy", "Deployment", "deployments.v1.apps", or a category.
  // Errors: configuration (unknown or ambiguous).
  [[nodiscard]] Result<std::vector<Kind>> resolve(std::string_view word) const;
  // Returns the kind that an owner reference names, or null.
  [[nodiscard]] const Kind* find(std::string_view api_version, std::string_view kind) const;

  // Returns the key of the owner of an object in the namespace `namespace_name`. It is empty for a
  // kind that is not stored here, such as one of an aggregated API.
  [[nodiscard]] std::string key_of(const Owner& owner, std::string_view namespace_name) const;
  // Returns the key of the definition of a custom kind.
  [[nodiscard]] std::string definition_of(const Kind& kind) const;

  [[nodiscard]] const std::string& prefix() const { return prefix_; }
  [[nodiscard]] const std::map<std::string, Kind, std::less<>>& by_folder() const { return kinds_; }

 private:
  std::string prefix_;
  std::map<std::string, Kind, std::less<>> kinds_;
};

// The folders of kube-apiserver's own records, which are not objects.
inline constexpr std::string_view kInternalFolders[] = {"masterleases", "peerserverleases",
                                                        "ranges"};

}  // namespace paxledger::kube
