#include "sim/checks/linearizability.hpp"

#include <algorithm>
#include <cstdio>
#include <map>
#include <utility>

#include "sim/checks/coordination.hpp"
#include "sim/world/event.hpp"

namespace paxledger::sim {

namespace {

using Kind = Operation::Kind;

const KeyVersion kNeverWritten;

// An operation in the order of its key's versions.
struct Placed {
  const Operation* operation;
  const KeyVersion* before;
  const KeyVersion* after;  // the same as `before` unless the operation made this version

  // First the operation that made a version, then those that found it.
  [[nodiscard]] std::pair<Revision, bool> place() const {
    return {after->revision, before == after};
  }
};

template <class IsPast>
const KeyVersion* last_version(const KeyVersions& versions, const IsPast& is_past) {
  const auto next = std::partition_point(versions.begin(), versions.end(), is_past);
  return next == versions.begin() ? &kNeverWritten : &*std::prev(next);
}

// Nothing if the operation neither had an effect nor an answer that promises anything.
std::optional<Placed> place(const Operation& op, const KeyVersions& versions,
                            const AgreedHistory& chain) {
  if (op.kind == Kind::get_local || (op.is_read() && !op.is_done())) return std::nullopt;
  if (op.kind == Kind::get) {
    const KeyVersion* found =
        last_version(versions, [&](const KeyVersion& v) { return v.height <= op.height; });
    return Placed{&op, found, found};
  }
  const auto* outcome =
      op.is_done() ? chain.outcome(op.session, op.sequence,
                                   {op.code, op.revision, SharedBytes(op.found.value_or(""))})
                   : chain.outcome(op.session, op.sequence);
  if (outcome == nullptr || !(op.is_done() || outcome->had_effect)) return std::nullopt;
  const KeyVersion* after =
      last_version(versions, [&](const KeyVersion& v) { return v.revision <= outcome->revision; });
  if (!outcome->had_effect) return Placed{&op, after, after};
  const KeyVersion* before =
      last_version(versions, [&](const KeyVersion& v) { return v.revision < outcome->revision; });
  return Placed{&op, before, after};
}

// The revision by which clients know a version.
Revision known_revision(const KeyVersion& version) {
  return version.value ? version.revision : Revision(0);
}

bool is_right(const Placed& placed) {
  const auto& [operation, before, after] = placed;
  const Operation& op = *operation;
  if (op.is_done() && op.revision != known_revision(*after)) return false;
  const bool succeeded = !op.is_done() || op.code == ErrorCode::ok;
  switch (op.kind) {
    case Kind::put:
      return after->value == op.value;
    case Kind::remove:
      return !after->value && before->value.has_value() == succeeded;
    case Kind::compare_and_put:
      return (known_revision(*before) == op.expected) == succeeded &&
             (!succeeded || after->value == op.value);
    default:
      return after->value == op.found;
  }
}

std::string milliseconds_since_begin(Instant at) {
  char text[32];
  std::snprintf(text, sizeof text, "%.3f ms", seconds_of(at.since_origin() - kBegin) * 1000);
  return text;
}

std::string describe(const Operation& op) {
  std::string text = "client " + std::to_string(op.client) + " " + std::string(to_string(op.kind));
  if (op.kind == Kind::put || op.kind == Kind::compare_and_put) text += " " + op.value;
  if (op.kind == Kind::compare_and_put) {
    text += " if revision " + std::to_string(op.expected.value());
  }
  text += " at " + milliseconds_since_begin(op.begun);
  if (!op.is_done()) return text + ", without an answer";
  text += ", answered at " + milliseconds_since_begin(*op.answered) + ": " +
          std::string(to_string(op.code));
  if (op.revision != Revision(0)) text += " revision " + std::to_string(op.revision.value());
  return op.found ? text + " value " + *op.found : text;
}

std::string describe(const KeyVersion& version) {
  return version.value
             ? *version.value + " (revision " + std::to_string(version.revision.value()) + ")"
             : std::string("nothing");
}

std::string check_key(std::vector<Placed> placed) {
  for (const Placed& each : placed) {
    if (is_right(each)) continue;
    return describe(*each.operation) + "; the chain held " + describe(*each.before) +
           " before it and " + describe(*each.after) + " after it";
  }
  std::sort(placed.begin(), placed.end(),
            [](const Placed& a, const Placed& b) { return a.place() < b.place(); });
  const Operation* latest = nullptr;  // to begin, of those with a lower place
  for (auto first = placed.begin(); first != placed.end();) {
    const auto next = std::find_if(
        first, placed.end(), [&](const Placed& each) { return each.place() != first->place(); });
    for (auto each = first; each != next; ++each) {
      const Operation& op = *each->operation;
      if (latest == nullptr || !op.is_done() || *op.answered >= latest->begun) continue;
      return describe(op) +
             "; the chain has it after an operation that began later: " + describe(*latest);
    }
    for (; first != next; ++first) {
      if (latest == nullptr || first->operation->begun > latest->begun) latest = first->operation;
    }
  }
  return {};
}

}  // namespace

std::string_view to_string(Operation::Kind kind) {
  static constexpr std::string_view kNames[] = {"put", "delete",    "compare_and_put",
                                                "get", "get_local", "get_ledger"};
  return kNames[static_cast<std::size_t>(kind)];
}

std::string check_linearizable(const std::vector<Operation>& operations,
                               const AgreedHistory& chain) {
  static const KeyVersions kNone;
  std::map<std::string, std::vector<Placed>> by_key;
  for (const Operation& op : operations) {
    const auto versions = chain.versions().find(op.key);
    const auto placed =
        place(op, versions == chain.versions().end() ? kNone : versions->second, chain);
    if (placed) by_key[op.key].push_back(*placed);
  }
  for (const auto& [key, versions] : chain.versions()) {
    if (key.starts_with(kBankPrefix) || key.starts_with(kWorkersPrefix)) continue;
    if (key.starts_with(kSecretsPrefix) || key == kTimedKey) continue;
    const auto& placed = by_key[key];
    const auto changes = static_cast<std::size_t>(
        std::count_if(placed.begin(), placed.end(),
                      [](const Placed& each) { return each.before != each.after; }));
    if (changes == versions.size()) continue;
    return "linearizability: " + key + ": the chain changed it " + std::to_string(versions.size()) +
           " times, and clients made " + std::to_string(changes) + " changes";
  }
  for (auto& [key, placed] : by_key) {
    const std::string complaint = check_key(std::move(placed));
    if (!complaint.empty())
      return std::string("linearizability: ").append(key).append(": ").append(complaint);
  }
  return {};
}

}  // namespace paxledger::sim
