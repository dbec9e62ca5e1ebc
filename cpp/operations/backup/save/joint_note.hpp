// Joins the notes that single nodes have signed into one (core/ledger/signed_note.hpp).
#pragma once

#include <set>
#include <string>
#include <utility>

#include "core/ledger/signed_note.hpp"

namespace paxledger::backup {

class JointNote {
 public:
  // The keys must outlive it.
  JointNote(std::string signed_text, const ledger::ClusterKeys& keys)
      : signed_text_(std::move(signed_text)), keys_(keys) {}

  // Takes the first signature of the note, if it is a voter's. Returns false for another text.
  bool add(std::string_view note) {
    const std::string head = signed_text_ + "\n";
    if (!note.starts_with(head)) return false;
    const std::string_view first = note.substr(0, note.find('\n', head.size()) + 1);
    if (first.empty()) return true;
    for (const NodeId node : ledger::signers_of(first, keys_)) {
      if (signers_.insert(node).second) signatures_ += first.substr(head.size());
    }
    return true;
  }

  [[nodiscard]] bool has_majority() const { return 2 * signers_.size() > keys_.keys.size(); }
  // Returns the note with its signatures, or "" if nobody has signed.
  [[nodiscard]] std::string text() const {
    return signers_.empty() ? "" : signed_text_ + "\n" + signatures_;
  }

 private:
  std::string signed_text_;
  const ledger::ClusterKeys& keys_;
  std::set<NodeId> signers_;
  std::string signatures_;
};

}  // namespace paxledger::backup
