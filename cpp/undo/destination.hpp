// Where an undo reads and writes (docs/reference/mirror.md).
//
//                             the past      the present, and the writes
//   an ordinary cluster       the cluster   the cluster
//   a mirror                  the mirror    the mirror, which refuses writes
//   a mirror, --into-etcd     the mirror    etcd
//   no cluster, --into-etcd   a backup      etcd
//   a mirror, after a restore one state     etcd
//
// A mirror has etcd's revisions, so the conditions of a plan from its history hold in etcd.
//
// Invariants, for writes into etcd:
//  1. Each written key has a condition on its revision in the live etcd.
//  2. The past is read only when the mirror has all that etcd has shown to this undo.
//  3. Nothing is written if the mirror is of another etcd, differs from it, or was promoted.
//     After a restore, only one state of the mirror is used, as if it were a backup.
#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "client/history/read_mirror.hpp"
#include "client/history/undo.hpp"
#include "network/config/configuration.hpp"
#include "undo/kube/objects/store.hpp"
#include "undo/options.hpp"

namespace paxledger::undo {

class LiveEtcd;
class Quota;

// All calls block. Threads: one at a time.
class Destination : public std::enable_shared_from_this<Destination> {
 public:
  using SharedUndo = std::shared_ptr<const client::Undo>;

  struct Setup {
    client::Client* cluster = nullptr;  // may be null only with --into-etcd
    std::optional<config::Configuration> configuration;
    Options options;
    bool is_after_restore = false;  // of etcd, so the mirror need not agree with it
  };

  // Does not wait for the mirror. `own_key` is a key or a prefix of the undo.
  // Errors: configuration (no mirror, or another etcd); unverified (etcd contradicts the mirror);
  // those of the clients.
  [[nodiscard]] static Result<std::shared_ptr<Destination>> open(const Setup& setup,
                                                                 std::string own_key,
                                                                 std::stop_token stop = {});

  [[nodiscard]] const client::MirrorView& mirror() const { return mirror_; }
  [[nodiscard]] bool is_into_etcd() const { return options_.is_on; }
  [[nodiscard]] bool is_after_restore() const { return is_after_restore_; }
  // Returns "etcd at URL (cluster ID)", or an empty text without --into-etcd.
  [[nodiscard]] std::string etcd_text() const;
  // Returns the options that a printed command needs in order to write.
  [[nodiscard]] std::vector<std::string> words() const;
  // Returns the warnings for a plan that is made from a mirror alone.
  [[nodiscard]] std::vector<std::string> warnings() const;
  // Errors: unauthorized, with Reason::mirrored, for a mirror without --into-etcd.
  [[nodiscard]] Result<void> check_writable() const;

  // Checks that etcd's quota has room for `stored_bytes` (quota.hpp), and then watches over
  // the writes. Returns a warning if that is unknown. Errors: disk_full.
  Result<std::optional<std::string>> check_room(std::uint64_t stored_bytes);
  // Returns a warning if etcd has raised its alarm, even with a write that it has applied.
  [[nodiscard]] std::optional<std::string> alarm_warning() const;

  // Waits until the mirror has what etcd had at open(), by default as long as the options say. Call
  // it before a plan. Errors: no_quorum (it is still behind); those of open().
  Result<void> catch_up(std::optional<Duration> wait_max = {});

  // `backup` must have the keys for which is_identity_key() holds (same_kubernetes.hpp).
  // Errors: bad_request, if etcd holds another Kubernetes, unless --force accepts that backup.
  Result<void> check_backup(const kube::Backup& backup, const std::string& kubernetes_prefix);

  // plan_undo(), plan_undo_to() and undo() match their namesakes in client/history/undo.hpp.
  Result<SharedUndo> plan_undo(client::UndoQuery query);
  Result<SharedUndo> plan_undo_to(client::UndoQuery query, const std::vector<kv::ScanItem>& wanted,
                                  Revision since);
  client::Outcome undo(const SharedUndo& planned);

  // The store keeps this object alive. It reads across the gaps that are known by now. A request to
  // `end_pauses` ends its pauses, and its reads of the history.
  [[nodiscard]] std::unique_ptr<kube::Store> store(const std::stop_token& end_pauses);
  // Returns a store that never waits for the mirror. Precondition: --into-etcd.
  [[nodiscard]] std::unique_ptr<kube::Store> store_without_history();

 private:
  Destination(const Setup& setup, std::stop_token stop);

  Result<void> look_at_mirror();
  Result<void> await_mirror(Duration wait_max);
  [[nodiscard]] std::unique_ptr<kube::Store> etcd_store_with(std::unique_ptr<kube::Store> past,
                                                             const std::stop_token& end_pauses);
  kube::Commit commit(const std::vector<kube::Write>& writes);

  client::Client* cluster_;
  Options options_;
  bool is_after_restore_;
  std::stop_token stop_;
  client::MirrorView mirror_;
  std::shared_ptr<LiveEtcd> etcd_;  // null without --into-etcd
  std::shared_ptr<Quota> quota_;    // the same
};

}  // namespace paxledger::undo
