// What commands can ask for. core/kv/commands/operation.hpp describes the members of these structs.
#pragma once

#include "core/kv/commands/adopt.hpp"
#include "core/kv/commands/fronts.hpp"
#include "core/kv/commands/increment.hpp"
#include "core/kv/commands/operation.hpp"
#include "core/kv/commands/owners.hpp"
#include "core/kv/commands/prune.hpp"
#include "core/kv/mirror/commands.hpp"
#include "core/kv/topics/carry.hpp"
#include "core/kv/topics/commands.hpp"
#include "core/kv/topics/failure_limit.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"
#include "core/kv/topics_as_keys/publish.hpp"
#include "core/kv/topics_as_keys/take_keys.hpp"

namespace paxledger::kv {

// --- sessions -----------------------------------------------------------------------------------

// Every copy opens a session of its own. The value of the result is its id.
struct OpenSession {
  std::uint64_t silence_ms_max = 0;  // until it expires
  std::string_view owner;            // the public key that alone may use it; empty without keys

  static constexpr Traits kTraits{CommandKind::open_session, "open_session", Sender::opener};
  static OpenSession from(const Layout& layout) { return {layout.argument, layout.value}; }
  [[nodiscard]] Layout layout() const { return {.argument = silence_ms_max, .value = owner}; }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
};

// Idempotent.
struct CloseSession {
  static constexpr Traits kTraits{CommandKind::close_session, "close_session", Sender::closer};
  static CloseSession from(const Layout& /*layout*/) { return {}; }
  [[nodiscard]] static Layout layout() { return {}; }
  [[nodiscard]] static std::string text(const TextContext& context);
  [[nodiscard]] static Fields fields() { return {}; }
};

// --- keys ---------------------------------------------------------------------------------------

struct Put {
  std::string_view key;
  std::string_view value;
  std::optional<Revision> if_revision;  // 0: only if the key does not exist
  bool receipt = false;                 // record it for a proof

  static constexpr Traits kTraits{CommandKind::put, "put"};  // with `if_revision`: compare_and_put
  static Put from(const Layout& layout);
  [[nodiscard]] Layout layout() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  void accesses(auto& visit) const {
    visit(KeyAccess{KeyAccess::Kind::put, key, value, if_revision, receipt});
  }
  [[nodiscard]] Need need() const;
  CommandResult run(WriteTransaction& transaction) const;
};

// The result is not_found if the key does not exist.
struct Remove {
  std::string_view key;
  Revision if_revision;  // 0: whichever it has

  static constexpr Traits kTraits{CommandKind::remove, "remove"};
  static Remove from(const Layout& layout) { return {layout.key, Revision(layout.argument)}; }
  [[nodiscard]] Layout layout() const { return {.argument = if_revision.value(), .key = key}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  void accesses(auto& visit) const {
    KeyAccess access{KeyAccess::Kind::remove, key};
    if (if_revision != Revision(0)) access.if_revision = if_revision;
    visit(access);
  }
  CommandResult run(WriteTransaction& transaction) const;
};

// A read through the log, which leaves a block behind.
struct Read {
  std::string_view key;

  static constexpr Traits kTraits{.kind = CommandKind::read, .name = "read", .may_only_read = true};
  static Read from(const Layout& layout) { return {layout.key}; }
  [[nodiscard]] Layout layout() const { return {.key = key}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const { return {{"key", key}}; }
  void accesses(auto& visit) const { visit(KeyAccess{KeyAccess::Kind::read, key}); }
  CommandResult run(WriteTransaction& transaction) const { return transaction.read(key); }
};

// Several conditions, writes and reads at one revision (core/kv/transactions/transaction.hpp,
// core/kv/transactions/evaluation.hpp).
struct Transaction {
  std::string_view body;
  bool receipt = false;  // record its writes for a proof

  static constexpr Traits kTraits{
      .kind = CommandKind::transaction, .name = "transaction", .may_only_read = true};
  static Transaction from(const Layout& layout) { return {layout.value, layout.receipt}; }
  [[nodiscard]] Layout layout() const { return {.value = body, .receipt = receipt}; }
  [[nodiscard]] Result<void> check() const { return check_transaction(body); }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  // Visits the accesses of all branches.
  void accesses(const AccessVisitor& visit) const;
  // The block has only the amounts of increments, so Outcome::puts begins with what they wrote:
  //   sums := { value:varstr lease:var }*
  [[nodiscard]] std::string sums_in(std::string_view results) const;
  [[nodiscard]] std::string note(const CommandResult& result,
                                 std::span<const Change> changes) const;
  void writes(const Outcome& outcome, const AccessVisitor& visit) const;
  // Does the same, and takes the sums from the start of `puts`.
  void writes(const Outcome& outcome, const AccessVisitor& visit, ByteReader& puts) const;
  [[nodiscard]] Need need() const;
  CommandResult run(WriteTransaction& transaction) const;
};

// Later changes get higher revisions. For restoring a backup.
struct RaiseRevision {
  Revision revision;

  static constexpr Traits kTraits{CommandKind::raise_revision, "raise_revision",
                                  Sender::administrator};
  static RaiseRevision from(const Layout& layout) { return {Revision(layout.argument)}; }
  [[nodiscard]] Layout layout() const { return {.argument = revision.value()}; }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const { return {{"revision", revision.value()}}; }
  static void accesses(auto& /*visit*/) {}
  CommandResult run(WriteTransaction& transaction) const {
    return {ErrorCode::ok, transaction.skip_to(revision), {}};
  }
};

// Raises the mark of core/kv/commands/compaction.hpp. The code is compare_failed if that is as high
// already, and not_found for a future revision.
struct Compact {
  Revision revision;

  static constexpr Traits kTraits{CommandKind::compact, "compact"};
  static Compact from(const Layout& layout) { return {Revision(layout.argument)}; }
  [[nodiscard]] Layout layout() const { return {.argument = revision.value()}; }
  [[nodiscard]] std::string text(const TextContext& /*context*/) const {
    return "compact to revision " + std::to_string(revision.value()) + " for clients of etcd";
  }
  [[nodiscard]] Fields fields() const { return {{"revision", revision.value()}}; }
  static void accesses(auto& /*visit*/) {}
  [[nodiscard]] static Need need() { return {Version(2), "a compaction"}; }
  CommandResult run(WriteTransaction& transaction) const { return transaction.compact(revision); }
};

// --- leases (core/kv/leases/leases.hpp)
// ---------------------------------------------------------------

// What the commands of clients for leases share. They touch keys only through a lease.
struct LeaseOperation {
  static constexpr std::uint64_t kStepsEach = 8;  // to renew a lease, or to delete a key of one
  static void accesses(auto& /*visit*/) {}
  [[nodiscard]] static Need need() { return {Version(2), "a lease"}; }
};

// The value of the result is its id. The code is compare_failed if the chosen one is taken.
struct GrantLease : LeaseOperation {
  explicit GrantLease(std::uint64_t milliseconds, std::string_view encoded_id = {})
      : ttl_ms(milliseconds), chosen(encoded_id) {}
  std::uint64_t ttl_ms;
  std::string_view chosen;  // one id, or empty

  static constexpr Traits kTraits{CommandKind::grant_lease, "grant_lease"};
  static GrantLease from(const Layout& layout) { return GrantLease(layout.argument, layout.value); }
  [[nodiscard]] Layout layout() const { return {.argument = ttl_ms, .value = chosen}; }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] Result<void> check() const { return check_ttl(ttl_ms); }
  [[nodiscard]] static Cost cost(const Leases* /*all*/) { return {.bytes = Leases::kBytesEach}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  CommandResult run(WriteTransaction& transaction) const;
};

// What the commands for several leases share.
struct LeaseIds {
  explicit LeaseIds(std::string_view encoded) : ids(encoded) {}
  std::string_view ids;

  [[nodiscard]] Layout layout() const { return {.value = ids}; }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] Fields fields() const;
};

// The value of the result has the ids of those that do not exist.
struct RenewLeases : LeaseOperation, LeaseIds {
  using LeaseIds::LeaseIds;

  static constexpr Traits kTraits{
      .kind = CommandKind::renew_leases, .name = "renew_leases", .is_housekeeping = true};
  static RenewLeases from(const Layout& layout) { return RenewLeases(layout.value); }
  [[nodiscard]] std::string text(const TextContext& context) const;
  CommandResult run(WriteTransaction& transaction) const;
  [[nodiscard]] std::vector<LeaseId> leases() const { return decode_lease_ids(ids); }
  [[nodiscard]] Cost cost(const Leases* /*all*/) const {
    return {.steps = kStepsEach * ids.size() / sizeof(LeaseId)};
  }
};

struct RevokeLease : LeaseOperation {
  explicit RevokeLease(LeaseId lease) : id(lease) {}
  LeaseId id;

  static constexpr Traits kTraits{CommandKind::revoke_lease, "revoke_lease"};
  static RevokeLease from(const Layout& layout) { return RevokeLease(LeaseId(layout.argument)); }
  [[nodiscard]] Layout layout() const { return {.argument = id.value()}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const { return {{"lease", id.value()}}; }
  CommandResult run(WriteTransaction& transaction) const;
  [[nodiscard]] std::vector<LeaseId> leases() const { return {id}; }
  [[nodiscard]] Cost cost(const Leases* all) const {
    return {.steps = all == nullptr ? 0 : kStepsEach * all->key_bound(id)};
  }
};

// Ends those that are past their deadline; from version 3 on also orphans
// (core/engine/writes/replica_leases.cpp).
struct ExpireLeases : LeaseIds {
  using LeaseIds::LeaseIds;

  static constexpr Traits kTraits{.kind = CommandKind::expire_leases,
                                  .name = "expire_leases",
                                  .sender = Sender::leader,
                                  .expires = true};
  static ExpireLeases from(const Layout& layout) { return ExpireLeases(layout.value); }
  [[nodiscard]] std::string text(const TextContext& context) const;
  CommandResult run(WriteTransaction& transaction) const;
};

// --- the cluster --------------------------------------------------------------------------------

// Names the voters of the next epoch (core/engine/membership/membership_change.hpp).
struct ChangeMembers {
  std::uint64_t ends_epoch = 0;
  std::string_view encoded_voters;  // { node:u32 incarnation:u64 }*, by rising nodes

  using Voters = std::vector<std::pair<NodeId, Incarnation>>;
  [[nodiscard]] static std::string encode(const Voters& voters);
  // Empty if they are malformed.
  [[nodiscard]] Voters voters() const;

  static constexpr Traits kTraits{CommandKind::change_members, "change_members", Sender::leader};
  static ChangeMembers from(const Layout& layout) { return {layout.argument, layout.value}; }
  [[nodiscard]] Layout layout() const { return {.argument = ends_epoch, .value = encoded_voters}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
};

// The state after this block is hashed (core/engine/checkpoints/checkpoints.hpp).
struct BeginCheckpoint {
  static constexpr Traits kTraits{CommandKind::begin_checkpoint, "begin_checkpoint",
                                  Sender::leader};
  static BeginCheckpoint from(const Layout& /*layout*/) { return {}; }
  [[nodiscard]] static Layout layout() { return {}; }
  [[nodiscard]] static std::string text(const TextContext& /*context*/) {
    return "begin checkpoint";
  }
  [[nodiscard]] static Fields fields() { return {}; }
};

struct LogCheckpoint {
  std::string_view record;  // what a majority signed (core/ledger/checkpoint.hpp)

  static constexpr Traits kTraits{CommandKind::checkpoint, "checkpoint", Sender::leader};
  static LogCheckpoint from(const Layout& layout) { return {layout.value}; }
  [[nodiscard]] Layout layout() const { return {.value = record}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
};

// Later commands may need this cluster version (core/engine/membership/version_gate.hpp).
struct RaiseVersion {
  Version version;

  static constexpr Traits kTraits{CommandKind::raise_version, "raise_version", Sender::leader};
  static RaiseVersion from(const Layout& layout) {
    return {Version(static_cast<Version::rep>(layout.argument))};
  }
  [[nodiscard]] Layout layout() const { return {.argument = version.value()}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const { return {{"version", std::uint64_t{version.value()}}}; }
};

// Later sessions and leases get ids above a random base, so that those of an earlier cluster at the
// same addresses are unknown here (docs/decisions/0048). Only the first one counts.
struct RaiseIds {
  // Above the ids of clusters without a base, and exact in a double.
  static constexpr std::uint64_t kBaseMin = std::uint64_t{1} << 52;
  static constexpr std::uint64_t kBases = std::uint64_t{1} << 51;
  std::uint64_t base = 0;

  static constexpr Traits kTraits{CommandKind::raise_ids, "raise_ids", Sender::leader};
  static RaiseIds from(const Layout& layout) { return {layout.argument}; }
  [[nodiscard]] Layout layout() const { return {.argument = base}; }
  [[nodiscard]] std::string text(const TextContext& /*context*/) const {
    return "number sessions and leases above " + std::to_string(base);
  }
  [[nodiscard]] Fields fields() const { return {{"base", base}}; }
  [[nodiscard]] static Need need() { return {Version(3), "a base for ids"}; }
};

// Sets how many bytes of results the sessions keep (core/kv/sessions/kept_values.hpp). The memory
// of the nodes decides that, and only through the log may it change what commands return.
struct LimitResults {
  std::uint64_t bytes = 0;

  static constexpr Traits kTraits{CommandKind::limit_results, "limit_results", Sender::leader};
  static LimitResults from(const Layout& layout) { return {layout.argument}; }
  [[nodiscard]] Layout layout() const { return {.argument = bytes}; }
  [[nodiscard]] std::string text(const TextContext& /*context*/) const {
    return "keep " + std::to_string(bytes) + " bytes of results";
  }
  [[nodiscard]] Fields fields() const { return {{"bytes", bytes}}; }
  [[nodiscard]] static Need need() { return {Version(3), "a limit for results"}; }
};

using Operation =
    std::variant<Put, Remove, Read, OpenSession, CloseSession, RaiseRevision, ChangeMembers,
                 BeginCheckpoint, LogCheckpoint, RaiseVersion, Transaction, GrantLease, RenewLeases,
                 RevokeLease, ExpireLeases, Compact, RaiseIds, LimitResults, Increment, Prune,
                 Append, Take, Settle, EditTopic, TendTopic, Carry, DropFinished, RestoreMessages,
                 LimitFailures, Publish, TakeKeys, ConvertTopic, ConfigureFronts, AdoptKeys,
                 AdoptLeases, RegisterFront, RecordOwner, MoveLeases, FollowEtcd, MirrorRevision,
                 ReportProgress, ReportComparison, PromoteMirror>;

// 16 hexadecimal digits: readers of JSON that use doubles would lose digits of a number.
[[nodiscard]] std::string session_text(SessionId session);

}  // namespace paxledger::kv
