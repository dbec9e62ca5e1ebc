// The operations (core/kv/commands/operation.hpp) of a mirror of etcd (docs/decisions/0093).
//
// A mirror has etcd's keys with etcd's revisions. So nothing else may take a revision there:
// other writes of keys are refused, and those of users and nodes take none (own_writes.hpp).
// Its keys have the ids of etcd's leases, but no lease ends, since etcd reports those deletes.
//
// The code of each operation is compare_failed if the cluster is not as it expects.
#pragma once

#include "core/kv/commands/operation.hpp"

namespace paxledger::kv {

inline constexpr Need kMirrorNeed{Version(5), "a mirror of etcd"};

// Makes an empty cluster a mirror, or takes a mirror of the same etcd over. Commands of the earlier
// follower then fail, so neither a second process nor a late command can do harm.
struct FollowEtcd {
  std::string_view mark;  // an encoded MirrorMark

  static constexpr Traits kTraits{.kind = CommandKind::follow_etcd,
                                  .name = "follow_etcd",
                                  .sender = Sender::administrator,
                                  .is_housekeeping = true};
  [[nodiscard]] static Need need() { return kMirrorNeed; }

  static FollowEtcd from(const Layout& layout) { return {layout.value}; }
  [[nodiscard]] Layout layout() const { return {.value = mark}; }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  static void accesses(auto& /*visit*/) {}
  CommandResult run(WriteTransaction& transaction) const;
};

// Adds one revision of etcd. A large one comes in parts, which wait in the state until the last one
// applies them all.
//
//   body := follower:u64 after:u64 part:u16 stage:u8 entry*
//
// An entry with the version 0 deletes its key. Of several entries of one key, the last one counts.
struct MirrorRevision {
  static constexpr std::size_t kHeadBytes = 19;
  static constexpr std::size_t kEntriesMax = 16'384;  // of one part
  static constexpr std::uint16_t kPartsMax = 1024;

  enum class Stage : std::uint8_t {
    whole,       // Afterwards, the keys are those that etcd had at this revision.
    within_gap,  // The entries are only those that a listing has found of this revision.
    continued,   // Another part follows.
  };
  struct Head {
    std::uint64_t follower = 0;
    Revision after;  // the only revision at which the command runs, so none overtakes another
    std::uint16_t part = 0;
    Stage stage = Stage::whole;

    [[nodiscard]] std::string encode() const;
  };

  Revision revision;
  std::string_view body;

  static constexpr Traits kTraits{CommandKind::mirror_revision, "mirror_revision",
                                  Sender::administrator};
  [[nodiscard]] static Need need() { return kMirrorNeed; }

  static MirrorRevision from(const Layout& layout) {
    return {Revision(layout.argument), layout.value};
  }
  [[nodiscard]] Layout layout() const { return {.argument = revision.value(), .value = body}; }
  [[nodiscard]] Head head() const;
  [[nodiscard]] Result<void> check() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  void accesses(const AccessVisitor& visit) const;
  // Earlier parts are in other blocks, so the outcome of the last one has all puts, as entries.
  [[nodiscard]] static std::string note(const CommandResult& result,
                                        std::span<const Change> changes);
  // Returns the entries that it applied, in their order. Of several parts, it returns only puts.
  [[nodiscard]] std::vector<Entry> applied(const Outcome& outcome) const;
  CommandResult run(WriteTransaction& transaction) const;
};

// Records how the follower fares, for `status` and the metrics.
struct ReportProgress {
  std::uint64_t follower = 0;
  // An encoded MirrorProgress. Only the distance between its two times counts, since they
  // come from another clock. If `current_at` is 0, the recorded one stays.
  std::string_view progress;

  static constexpr Traits kTraits{.kind = CommandKind::report_progress,
                                  .name = "report_progress",
                                  .sender = Sender::administrator,
                                  .is_housekeeping = true};
  [[nodiscard]] static Need need() { return kMirrorNeed; }

  static ReportProgress from(const Layout& layout) { return {layout.argument, layout.value}; }
  [[nodiscard]] Layout layout() const { return {.argument = follower, .value = progress}; }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  static void accesses(auto& /*visit*/) {}
  CommandResult run(WriteTransaction& transaction) const;
};

// Records a comparison of all keys.
struct ReportComparison {
  std::string_view comparison;  // an encoded MirrorComparison; gets the time of the block

  static constexpr Traits kTraits{CommandKind::report_comparison, "report_comparison",
                                  Sender::administrator};
  [[nodiscard]] static Need need() { return kMirrorNeed; }

  static ReportComparison from(const Layout& layout) { return {layout.value}; }
  [[nodiscard]] Layout layout() const { return {.value = comparison}; }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  static void accesses(auto& /*visit*/) {}
  CommandResult run(WriteTransaction& transaction) const;
};

// Turns a mirror at this revision into an ordinary cluster, unless a gap is open.
struct PromoteMirror {
  // A lease of keys gets this time to live if no AdoptLeases has made it.
  static constexpr std::uint64_t kUnknownLeaseMilliseconds = 3'600'000;

  Revision revision;

  static constexpr Traits kTraits{CommandKind::promote_mirror, "promote_mirror",
                                  Sender::administrator};
  [[nodiscard]] static Need need() { return kMirrorNeed; }

  static PromoteMirror from(const Layout& layout) { return {Revision(layout.argument)}; }
  [[nodiscard]] Layout layout() const { return {.argument = revision.value()}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  static void accesses(auto& /*visit*/) {}
  CommandResult run(WriteTransaction& transaction) const;
};

}  // namespace paxledger::kv
