// Lists the changes of selected objects, the newest first.
//
// The objects of a namespace lie in one range of keys for each kind. The list merges the histories
// of these ranges, and keeps one page of each in memory.
#pragma once

#include <deque>

#include "undo/kube/objects/selection.hpp"
#include "undo/value_diff/value_diff.hpp"

namespace paxledger::kube {

struct Change {
  enum class Type : std::uint8_t {
    created,
    changed,   // The content has changed, or cannot be compared.
    status,    // Only something beside its content has changed.
    deleting,  // The object got a deletionTimestamp.
    deleted,
  };

  ObjectName name;
  kv::PastChange write;
  Type type = Type::changed;
  std::optional<SharedBytes> before;  // nothing if it was created or deleted, or if that is pruned

  // Returns the tool that `managedFields` names for this change, such as "helm", or an empty text.
  [[nodiscard]] std::string tool() const;
};

// Returns the name of the enumerator.
[[nodiscard]] std::string_view to_string(Change::Type type);

struct DiffStyle {
  bool show_secrets = false;
  bool has_status = false;  // also show the fields that are not content
};
// Returns the changed lines as YAML, or a remark on why they cannot be shown.
[[nodiscard]] std::vector<value_diff::Line> diff_objects(std::string_view key,
                                                         const std::optional<SharedBytes>& before,
                                                         const SharedBytes& after,
                                                         const DiffStyle& style);

class ChangeList {
 public:
  ChangeList(Store& store, const Selector& selector, Revision since, Revision until);

  // Returns nothing at the end.
  Result<std::optional<Change>> next();
  // Tells whether the list has ended because earlier changes are pruned.
  [[nodiscard]] bool is_cut() const { return is_cut_; }

 private:
  struct Cursor {
    kv::PastQuery query;  // without `from` after the last page
    std::deque<kv::PastChange> page;
  };

  Result<void> fill(Cursor& cursor);
  Result<bool> is_accepted(const ObjectName& name, const kv::PastChange& write);
  Result<void> classify(Change& change, const Cursor& cursor);

  Store& store_;
  const Selector& selector_;
  std::vector<Cursor> cursors_;
  bool is_cut_ = false;
};

}  // namespace paxledger::kube
