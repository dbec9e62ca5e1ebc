// What commands can ask for. kv/commands/operation.hpp describes the members of these structs.
#pragma once

#include "kv/commands/operation.hpp"

namespace paxledger::kv {

// --- sessions -----------------------------------------------------------------------------------

// Every copy opens a session of its own. The value of the result is its id.
struct OpenSession {
  std::uint64_t silence_ms_max = 0;  // until it expires
  std::string_view owner;            // the public key that alone may use it; empty without keys

  static constexpr Sender kSender = Sender::opener;
  static constexpr std::array kKinds = {KindName{CommandKind::open_session, "open_session"}};
  static OpenSession from(const Layout& layout) { return {layout.argument, layout.value}; }
  [[nodiscard]] Layout layout() const {
    return {.kind = CommandKind::open_session, .argument = silence_ms_max, .value = owner};
  }
  [[nodiscard]] std::string_view flaw() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
};

// Idempotent.
struct CloseSession {
  static constexpr Sender kSender = Sender::closer;
  static constexpr std::array kKinds = {KindName{CommandKind::close_session, "close_session"}};
  static CloseSession from(const Layout& /*layout*/) { return {}; }
  [[nodiscard]] static Layout layout() { return {.kind = CommandKind::close_session}; }
  [[nodiscard]] static std::string text(const TextContext& context);
  [[nodiscard]] static Fields fields() { return {}; }
};

// --- keys ---------------------------------------------------------------------------------------

struct Put {
  std::string_view key;
  std::string_view value;
  std::optional<Revision> if_revision;  // 0: only if the key does not exist
  bool receipt = false;                 // record it for a proof

  static constexpr Sender kSender = Sender::writer;
  static constexpr std::array kKinds = {KindName{CommandKind::put, "put"},
                                        KindName{CommandKind::compare_and_put, "compare_and_put"}};
  static Put from(const Layout& layout);
  [[nodiscard]] Layout layout() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  template <class Visit>
  void accesses(Visit& visit) const {
    visit(KeyAccess{KeyAccess::Kind::put, key, value, if_revision, receipt});
  }
  [[nodiscard]] Need need() const;
  CommandResult run(WriteTransaction& transaction) const;
};

// The result is not_found if the key does not exist.
struct Remove {
  std::string_view key;
  Revision if_revision;  // 0: whichever it has

  static constexpr Sender kSender = Sender::writer;
  static constexpr std::array kKinds = {KindName{CommandKind::remove, "remove"}};
  static Remove from(const Layout& layout) { return {layout.key, Revision(layout.argument)}; }
  [[nodiscard]] Layout layout() const {
    return {.kind = CommandKind::remove, .argument = if_revision.value(), .key = key};
  }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  template <class Visit>
  void accesses(Visit& visit) const {
    KeyAccess access{KeyAccess::Kind::remove, key};
    if (if_revision != Revision(0)) access.if_revision = if_revision;
    visit(access);
  }
  [[nodiscard]] static Need need() { return {}; }
  CommandResult run(WriteTransaction& transaction) const;
};

// A read through the log, which leaves a block behind.
struct Read {
  std::string_view key;

  static constexpr Sender kSender = Sender::writer;
  static constexpr std::array kKinds = {KindName{CommandKind::read, "read"}};
  static Read from(const Layout& layout) { return {layout.key}; }
  [[nodiscard]] Layout layout() const { return {.kind = CommandKind::read, .key = key}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const { return {{"key", key}}; }
  template <class Visit>
  void accesses(Visit& visit) const {
    visit(KeyAccess{KeyAccess::Kind::read, key});
  }
  [[nodiscard]] static Need need() { return {}; }
  CommandResult run(WriteTransaction& transaction) const { return transaction.read(key); }
};

// Several conditions, writes and reads at one revision (kv/transactions/transaction.hpp,
// kv/transactions/evaluation.hpp).
struct Transaction {
  std::string_view body;
  bool receipt = false;  // record its writes for a proof

  static constexpr Sender kSender = Sender::writer;
  static constexpr std::array kKinds = {KindName{CommandKind::transaction, "transaction"}};
  static Transaction from(const Layout& layout) { return {layout.value, layout.receipt}; }
  [[nodiscard]] Layout layout() const {
    return {.kind = CommandKind::transaction, .value = body, .receipt = receipt};
  }
  [[nodiscard]] Result<void> check() const { return check_transaction(body); }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  // Those of all branches.
  void accesses(const std::function<void(const KeyAccess&)>& visit) const;
  [[nodiscard]] static Need need() { return {Version(2), "a transaction"}; }
  CommandResult run(WriteTransaction& transaction) const;
};

// Later changes get higher revisions. For restoring a backup.
struct RaiseRevision {
  Revision revision;

  static constexpr Sender kSender = Sender::administrator;
  static constexpr std::array kKinds = {KindName{CommandKind::raise_revision, "raise_revision"}};
  static RaiseRevision from(const Layout& layout) { return {Revision(layout.argument)}; }
  [[nodiscard]] Layout layout() const {
    return {.kind = CommandKind::raise_revision, .argument = revision.value()};
  }
  [[nodiscard]] std::string_view flaw() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const { return {{"revision", revision.value()}}; }
  template <class Visit>
  static void accesses(Visit& /*visit*/) {}
  [[nodiscard]] static Need need() { return {}; }
  CommandResult run(WriteTransaction& transaction) const {
    return {ErrorCode::ok, transaction.skip_to(revision), {}};
  }
};

// Raises the mark of kv/commands/compaction.hpp. The code is compare_failed if that is as high
// already, and not_found for a future revision.
struct Compact {
  Revision revision;

  static constexpr Sender kSender = Sender::writer;
  static constexpr std::array kKinds = {KindName{CommandKind::compact, "compact"}};
  static Compact from(const Layout& layout) { return {Revision(layout.argument)}; }
  [[nodiscard]] Layout layout() const {
    return {.kind = CommandKind::compact, .argument = revision.value()};
  }
  [[nodiscard]] std::string text(const TextContext& /*context*/) const {
    return "compact to revision " + std::to_string(revision.value()) + " for clients of etcd";
  }
  [[nodiscard]] Fields fields() const { return {{"revision", revision.value()}}; }
  template <class Visit>
  static void accesses(Visit& /*visit*/) {}
  [[nodiscard]] static Need need() { return {Version(2), "a compaction"}; }
  CommandResult run(WriteTransaction& transaction) const { return transaction.compact(revision); }
};

// --- leases (kv/leases/leases.hpp)
// ----------------------------------------------------------------------

// What the commands of clients for leases share. They touch keys only through a lease.
struct LeaseOperation {
  static constexpr Sender kSender = Sender::writer;
  template <class Visit>
  static void accesses(Visit& /*visit*/) {}
  [[nodiscard]] static Need need() { return {Version(2), "a lease"}; }
};

// The value of the result is its id. The code is compare_failed if the chosen one is taken.
struct GrantLease : LeaseOperation {
  explicit GrantLease(std::uint64_t milliseconds, std::string_view encoded_id = {})
      : ttl_ms(milliseconds), chosen(encoded_id) {}
  std::uint64_t ttl_ms;
  std::string_view chosen;  // one id, or empty

  static constexpr std::array kKinds = {KindName{CommandKind::grant_lease, "grant_lease"}};
  static GrantLease from(const Layout& layout) { return GrantLease(layout.argument, layout.value); }
  [[nodiscard]] Layout layout() const {
    return {.kind = CommandKind::grant_lease, .argument = ttl_ms, .value = chosen};
  }
  [[nodiscard]] std::string_view flaw() const;
  [[nodiscard]] Result<void> check() const { return check_ttl(ttl_ms); }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  CommandResult run(WriteTransaction& transaction) const;
};

// The value of the result has the ids of those that do not exist.
struct RenewLeases : LeaseOperation {
  explicit RenewLeases(std::string_view encoded) : ids(encoded) {}
  std::string_view ids;

  static constexpr std::array kKinds = {KindName{CommandKind::renew_leases, "renew_leases"}};
  static RenewLeases from(const Layout& layout) { return RenewLeases(layout.value); }
  [[nodiscard]] Layout layout() const { return {.kind = CommandKind::renew_leases, .value = ids}; }
  [[nodiscard]] std::string_view flaw() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  CommandResult run(WriteTransaction& transaction) const;
};

struct RevokeLease : LeaseOperation {
  explicit RevokeLease(LeaseId lease) : id(lease) {}
  LeaseId id;

  static constexpr std::array kKinds = {KindName{CommandKind::revoke_lease, "revoke_lease"}};
  static RevokeLease from(const Layout& layout) { return RevokeLease(LeaseId(layout.argument)); }
  [[nodiscard]] Layout layout() const {
    return {.kind = CommandKind::revoke_lease, .argument = id.value()};
  }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const { return {{"lease", id.value()}}; }
  CommandResult run(WriteTransaction& transaction) const;
};

// Ends those that are past their deadline; from version 3 on also orphans
// (engine/writes/replica_leases.cpp).
struct ExpireLeases {
  std::string_view ids;

  static constexpr Sender kSender = Sender::leader;
  static constexpr std::array kKinds = {KindName{CommandKind::expire_leases, "expire_leases"}};
  static ExpireLeases from(const Layout& layout) { return {layout.value}; }
  [[nodiscard]] Layout layout() const { return {.kind = CommandKind::expire_leases, .value = ids}; }
  [[nodiscard]] std::string_view flaw() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  CommandResult run(WriteTransaction& transaction) const;
};

// --- the cluster --------------------------------------------------------------------------------

// Names the voters of the next epoch (engine/members/membership_change.hpp).
struct ChangeMembers {
  std::uint64_t ends_epoch = 0;
  std::string_view encoded_voters;  // { node:u32 incarnation:u64 }*, by rising nodes

  using Voters = std::vector<std::pair<NodeId, Incarnation>>;
  [[nodiscard]] static std::string encode(const Voters& voters);
  // Empty if they are malformed.
  [[nodiscard]] Voters voters() const;

  static constexpr Sender kSender = Sender::leader;
  static constexpr std::array kKinds = {KindName{CommandKind::change_members, "change_members"}};
  static ChangeMembers from(const Layout& layout) { return {layout.argument, layout.value}; }
  [[nodiscard]] Layout layout() const {
    return {.kind = CommandKind::change_members, .argument = ends_epoch, .value = encoded_voters};
  }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
};

// The state after this block is hashed (engine/checkpoints/checkpoints.hpp).
struct BeginCheckpoint {
  static constexpr Sender kSender = Sender::leader;
  static constexpr std::array kKinds = {
      KindName{CommandKind::begin_checkpoint, "begin_checkpoint"}};
  static BeginCheckpoint from(const Layout& /*layout*/) { return {}; }
  [[nodiscard]] static Layout layout() { return {.kind = CommandKind::begin_checkpoint}; }
  [[nodiscard]] static std::string text(const TextContext& /*context*/) {
    return "begin checkpoint";
  }
  [[nodiscard]] static Fields fields() { return {}; }
};

struct LogCheckpoint {
  std::string_view record;  // what a majority signed (ledger/checkpoint.hpp)

  static constexpr Sender kSender = Sender::leader;
  static constexpr std::array kKinds = {KindName{CommandKind::checkpoint, "checkpoint"}};
  static LogCheckpoint from(const Layout& layout) { return {layout.value}; }
  [[nodiscard]] Layout layout() const { return {.kind = CommandKind::checkpoint, .value = record}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
};

// Later commands may need this cluster version (engine/members/version_gate.hpp).
struct RaiseVersion {
  Version version;

  static constexpr Sender kSender = Sender::leader;
  static constexpr std::array kKinds = {KindName{CommandKind::raise_version, "raise_version"}};
  static RaiseVersion from(const Layout& layout) {
    return {Version(static_cast<Version::rep>(layout.argument))};
  }
  [[nodiscard]] Layout layout() const {
    return {.kind = CommandKind::raise_version, .argument = version.value()};
  }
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

  static constexpr Sender kSender = Sender::leader;
  static constexpr std::array kKinds = {KindName{CommandKind::raise_ids, "raise_ids"}};
  static RaiseIds from(const Layout& layout) { return {layout.argument}; }
  [[nodiscard]] Layout layout() const { return {.kind = CommandKind::raise_ids, .argument = base}; }
  [[nodiscard]] std::string text(const TextContext& /*context*/) const {
    return "number sessions and leases above " + std::to_string(base);
  }
  [[nodiscard]] Fields fields() const { return {{"base", base}}; }
  [[nodiscard]] static Need need() { return {Version(3), "a base for ids"}; }
};

// Sets how many bytes of results the sessions keep (kv/sessions/kept_values.hpp). The memory of the
// nodes decides that, and only through the log may it change what commands return.
struct LimitResults {
  std::uint64_t bytes = 0;

  static constexpr Sender kSender = Sender::leader;
  static constexpr std::array kKinds = {KindName{CommandKind::limit_results, "limit_results"}};
  static LimitResults from(const Layout& layout) { return {layout.argument}; }
  [[nodiscard]] Layout layout() const {
    return {.kind = CommandKind::limit_results, .argument = bytes};
  }
  [[nodiscard]] std::string text(const TextContext& /*context*/) const {
    return "keep " + std::to_string(bytes) + " bytes of results";
  }
  [[nodiscard]] Fields fields() const { return {{"bytes", bytes}}; }
  [[nodiscard]] static Need need() { return {Version(3), "a limit for results"}; }
};

using Operation =
    std::variant<Put, Remove, Read, OpenSession, CloseSession, RaiseRevision, ChangeMembers,
                 BeginCheckpoint, LogCheckpoint, RaiseVersion, Transaction, GrantLease, RenewLeases,
                 RevokeLease, ExpireLeases, Compact, RaiseIds, LimitResults>;

// 16 hexadecimal digits: readers of JSON that use doubles would lose digits of a number.
[[nodiscard]] std::string session_text(SessionId session);

}  // namespace paxledger::kv
