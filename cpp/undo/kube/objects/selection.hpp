// Selects objects as kubectl does, and finds the ranges of keys that can hold them.
#pragma once

#include <string>
#include <vector>

#include "undo/kube/objects/helm.hpp"
#include "undo/kube/objects/kinds.hpp"
#include "undo/kube/objects/store.hpp"

namespace paxledger::kube {

// A selection as the user typed it.
struct Selection {
  std::string prefix{kDefaultPrefix};
  std::string namespace_name;  // -n; if empty, "default"
  bool all_namespaces = false;
  // {"deploy/web", "cm/a"}, {"configmaps,secrets"} or {"cm", "a", "b"}. Empty selects all kinds.
  std::vector<std::string> objects;
  std::vector<std::string> excluded;  // each is KIND or [NAMESPACE/]KIND/NAME, with * and ?
  std::string
      release;  // Instead of `objects`: a release of Helm, whose records are in `namespace_name`.
};

// Returns the built-in kinds, and those that are defined now or were defined after `since`.
[[nodiscard]] Result<Kinds> read_kinds(Store& store, std::string_view prefix, Revision since);
void add_kinds_of(const Backup& backup, Kinds& kinds);

// Returns the rising ranges under the prefix that lie between the folders of the busy kinds. They
// have the kinds that hardly ever change, those of a newer Kubernetes, and what is not understood.
[[nodiscard]] std::vector<kv::KeyRange> ranges_between_kinds(const Kinds& kinds);

class Selector {
 public:
  // Errors: configuration.
  static Result<Selector> of(const Selection& selection, Kinds kinds);
  // Returns a selector of all kinds in a namespace, or everywhere if `namespace_name` is empty.
  [[nodiscard]] Selector widened(const std::string& namespace_name) const;

  // Returns a selector of the objects outside namespaces, without those that describe machines.
  [[nodiscard]] Selector outside() const;

  // Returns the name of the object if it is selected and not excluded. A key does not tell the
  // release of an object, so a selector of a release must also be asked accepts().
  [[nodiscard]] std::optional<ObjectName> select(std::string_view key) const;
  [[nodiscard]] bool accepts(const ObjectName& name, std::string_view value) const;
  [[nodiscard]] bool excludes(const ObjectName& name) const;
  // Returns rising ranges with all selected keys. They leave out the other namespaces of each known
  // kind, so that the changes there cost nothing.
  [[nodiscard]] std::vector<kv::KeyRange> ranges() const;
  // Returns the keys of the objects that are selected by name.
  [[nodiscard]] std::vector<std::string> named_keys() const;
  [[nodiscard]] bool has_all_kinds() const { return terms_.empty(); }
  // Returns the namespace that has all selected objects and their dependents, or an empty text.
  [[nodiscard]] std::string only_namespace() const;
  [[nodiscard]] const std::optional<Release>& release() const { return release_; }
  [[nodiscard]] const Kinds& kinds() const { return kinds_; }

  // Explains an empty result. Errors: not_found, for an unknown prefix, namespace or release.
  [[nodiscard]] Result<void> check_place(Store& store) const;

 private:
  struct Term {
    Kind kind;
    std::string name;            // empty: all of the kind
    std::string namespace_name;  // of an exclusion; empty: any
    bool has_content = false;    // also excludes the objects of a namespace or a definition
  };

  explicit Selector(Kinds kinds) : kinds_(std::move(kinds)) {}
  Result<void> add_objects(const std::vector<std::string>& words);
  Result<void> add_exclusion(const std::string& word);
  [[nodiscard]] std::string key_of(const Term& term) const;
  [[nodiscard]] std::vector<kv::KeyRange> ranges_of_all_kinds() const;
  [[nodiscard]] bool skips(const Kind& kind) const;
  [[nodiscard]] Result<void> check_release(Store& store) const;

  Kinds kinds_;
  std::string namespace_name_;  // empty: all namespaces
  bool is_outside_ = false;
  std::optional<Release> release_;
  std::vector<Term> terms_;
  std::vector<Term> excluded_;
};

}  // namespace paxledger::kube
