// Brings Kubernetes' objects back while its controllers run. Start here to understand this module.
//
// Setting a prefix back is wrong for Kubernetes: other teams write under it, controllers write all
// the time, and the garbage collector deletes whatever lacks an owner. So, once the caller has
// saved the disks that a running deletion would erase (disks.hpp), make_plan()
//  1. waits until the deleting has stopped,
//  2. finds the selected objects, their dependents, and what they need (candidates.hpp),
//  3. decides for each whether it returns, cannot, or is left to a controller (verdicts.hpp),
//  4. makes Helm's records agree with the objects (releases.hpp),
//  5. orders them: definitions, owners, dependents, encrypted values (order.hpp),
//  6. and names what went with them outside the selection (related_objects.hpp), or in
//     another API server (foreign_objects.hpp).
// apply_plan() writes them, watches whether they stay, and reports each that did not.
//
// Invariants, which apply_plan() asserts before it writes (invariants.hpp):
//  1. Nothing is deleted, except Helm's records of the upgrades that an undo takes back.
//  2. A deleted object returns only while its key is absent. `undelete` writes it byte for byte,
//     except that a volume returns with the reclaim policy Retain.
//  3. A changed object gets its old content only while it has the content that the plan saw.
//  4. The only other keys that are written record which node ports and addresses are in use.
//  5. Each deleted object of the selection has a row. It returns, has a reason, or has a controller
//     that makes it again.
//  6. Two objects of one kind never share a revision (steps.hpp).
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "undo/kube/objects/selection.hpp"

namespace paxledger::kube {

struct Request {
  enum class Verb : std::uint8_t {
    undelete,  // Deleted objects return as they were just before their deletion.
    undo,      // Changed and deleted objects get the content that they had at `since`.
  };
  Verb verb = Verb::undelete;
  Selection selection;
  // Without it and without a backup, `undo` takes back the last change of each named object, or the
  // last upgrade of a release.
  std::optional<kv::Moment> since;
  kv::Moment until;
  std::shared_ptr<const Backup> backup;  // If set, it replaces the history and both moments.
  bool has_history = true;               // An etcd without a mirror has none, and needs `backup`.
  bool takes_deleted = true;
  bool takes_changed = true;
  std::vector<std::string> encryption_keys;  // The user knows that kube-apiserver has these.

  // The commands that a plan recommends end with these words, such as {"-f", "prod.yaml"}.
  std::vector<std::string> connection_words;
  // The words that name the backup in those commands, such as {"--backup", "monday"}.
  std::vector<std::string> backup_words;
};

struct Pace {
  // The time that controllers get to react: after the last deletion, between layers, and twice
  // after the last write.
  Duration settle = std::chrono::seconds(3);
  Duration wait_max = std::chrono::minutes(2);  // for the deleting to stop
  // Is told what each pause waits for.
  std::function<void(const std::string&)> on_wait = [](const std::string&) {};
};

struct Row {
  enum class Action : std::uint8_t {
    restore,  // The object is absent, and returns.
    revert,   // The object gets its old content.
    remove,   // Helm's record of a later revision is deleted. `old` equals `present`.
    blocked,  // The object is selected, but cannot go back.
    left,     // The object is left alone.
    remade,   // The object is left to the controllers.
    back,     // The object is already back.
  };

  std::string key;
  ObjectName name;
  Action action = Action::restore;
  std::string note;  // the reason for `blocked` and `left`, or else a warning; not escaped
  std::vector<std::string> commands;  // The note recommends these lines for a shell, in this order.
  std::optional<StoredObject> old;
  std::optional<StoredObject> present;

  Revision deleted;  // 0 if it was not deleted, or if that is unknown
  Timestamp deleted_at;
  Revision changed;        // of the change that an undo without a moment takes back
  std::string autoscaler;  // If set, this autoscaler decides on its replicas.
  bool is_named = false;
  bool may_lack_data = false;       // a claim or a volume whose disk may be erased
  bool is_undone_already = false;   // The last change was an undo, which the plan would take back.
  bool was_marked_earlier = false;  // `undelete` has found it terminating at `since`.
  bool awaits_deletion = false;     // blocked by a deletion that is under way
  std::vector<std::string> owners;  // the keys of the rows that own it
  std::vector<std::string> needs;   // the keys of the rows without which it cannot return
  std::size_t layer = 0;            // There is a pause between two layers.

  [[nodiscard]] bool writes() const {
    return action == Action::restore || action == Action::revert || action == Action::remove;
  }
  void decide(Action verdict, std::string reason = {}) {
    action = verdict;
    note = std::move(reason);
    commands.clear();
  }
  void warn(const std::string& warning) { note += (note.empty() ? "" : "; ") + warning; }
};

using RowsByKey = std::map<std::string, Row>;
// What one read has found under each of its keys.
using PresentObjects = std::map<std::string, std::optional<StoredObject>>;

// Returns the name of the enumerator.
[[nodiscard]] std::string_view to_string(Row::Action action);

// What the user must know beside the rows.
struct Note {
  std::string text;                   // whole sentences; not escaped
  std::vector<Row> rows;              // the objects outside the selection that it is about
  std::vector<std::string> commands;  // as in a row
};

struct Plan {
  Request request;        // with its moments resolved to revisions
  Revision since;         // 0 with a backup
  Revision revision;      // of the state for which it was made
  std::vector<Row> rows;  // Each row that writes is behind its owners and its needs.
  std::vector<Note> notes;

  // Leaves these keys alone, and blocks the rows that cannot return without them.
  void deselect(const std::set<std::string>& keys);
  [[nodiscard]] std::size_t count(Row::Action action) const;
  // Returns "14 objects return, 1 cannot. Nothing else changes."
  [[nodiscard]] std::string summary() const;
};

// Writes nothing. Errors: configuration (the selection, a future moment); not_found (an unknown
// namespace or named object); pruned; those of the store.
[[nodiscard]] Result<Plan> make_plan(Store& store, const Request& request, const Pace& pace = {});

struct Applied {
  std::size_t back = 0;             // objects that were written, and still exist
  std::size_t removed = 0;          // records of Helm that were removed
  std::size_t remade = 0;           // objects that a controller made again first
  std::vector<Row> missing;         // rows that were blocked or did not stay, each with its reason
  std::vector<Revision> revisions;  // of the writes
  std::optional<Error> error;       // why the run stopped early; a new plan continues

  [[nodiscard]] bool is_complete() const { return !error && missing.empty(); }
};

[[nodiscard]] Applied apply_plan(Store& store, const Plan& plan, const Pace& pace = {});

}  // namespace paxledger::kube
