#include "undo/destination.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "client/history/known_period.hpp"
#include "servers/mirror/comparison.hpp"
#include "servers/mirror/source.hpp"
#include "undo/etcd_store.hpp"
#include "undo/key_steps.hpp"
#include "undo/kube/objects/gap_store.hpp"
#include "undo/quota.hpp"
#include "undo/same_kubernetes.hpp"

namespace paxledger::undo {
namespace {

Error still_behind(const client::MirrorView& view, Revision wanted) {
  const std::string& problem = view.progress.problem;
  return {ErrorCode::no_quorum,
          "the mirror is behind: it has revision " + std::to_string(view.revision.value()) +
              ", and etcd " + std::to_string(wanted.value()) + "; " +
              (problem.empty() ? "see `paxledger status`, or raise --mirror-wait" : problem) +
              ". With --force, the command line uses the mirror's state at --since as a backup, "
              "and does not wait"};
}

Error with_advice_for_restore(Error error) {
  if (error.reason == Reason::history_changed) {
    error.message +=
        ". Check --from. For a restored etcd, use `undo` or `kube undelete` with --force";
  }
  return error;
}

}  // namespace

Destination::Destination(const Setup& setup, std::stop_token stop)
    : cluster_(setup.cluster),
      options_(setup.options),
      is_after_restore_(setup.is_after_restore),
      stop_(std::move(stop)) {}

Result<std::shared_ptr<Destination>> Destination::open(const Setup& setup, std::string own_key,
                                                       std::stop_token stop) {
  invariant(setup.cluster != nullptr || setup.options.is_on, "an undo has somewhere to write");
  std::shared_ptr<Destination> opened(new Destination(setup, std::move(stop)));
  // The mirror is read first, so it cannot be ahead of a sound etcd.
  RETURN_IF_ERROR(opened->look_at_mirror());
  if (!setup.options.is_on) return opened;

  const client::MirrorView& view = opened->mirror_;
  ASSIGN_OR_RETURN(access,
                   mirror::complete_access(setup.options.access, setup.configuration, view.mark));
  std::optional<std::uint64_t> cluster_id;
  // A restore can give etcd another id.
  if (view.mark && !setup.is_after_restore) cluster_id = view.mark->cluster_id;
  opened->etcd_ = std::make_shared<LiveEtcd>(etcd::Client(access, cluster_id, opened->stop_),
                                             std::move(own_key), setup.options.operations_max);
  const Result<Revision> reached = opened->etcd_->revision();
  if (!reached) return with_advice_for_restore(reached.error());
  const Revision revision = *reached;
  opened->quota_ = std::make_shared<Quota>(access, opened->etcd_->client().cluster_id(),
                                           setup.options.quota_bytes, opened->stop_);
  if (revision < view.revision && !setup.is_after_restore) {
    return mirror::contradiction("it is at revision " + std::to_string(revision.value()) +
                                 ", and the mirror at " + std::to_string(view.revision.value()));
  }
  return opened;
}

std::string Destination::etcd_text() const {
  return etcd_ ? etcd_->text() : std::string();
}

std::vector<std::string> Destination::words() const {
  return etcd_ || mirror_.mark ? options_.words() : std::vector<std::string>();
}

std::vector<std::string> Destination::warnings() const {
  return etcd_ ? std::vector<std::string>() : client::lag_warnings(mirror_);
}

Result<void> Destination::check_writable() const {
  if (etcd_ || !mirror_.mark) return {};
  return Error{ErrorCode::unauthorized,
               "nothing was written, because this is a mirror. Add --into-etcd to write the plan "
               "into etcd at " +
                   mirror_.mark->endpoints,
               Reason::mirrored};
}

Result<std::optional<std::string>> Destination::check_room(std::uint64_t stored_bytes) {
  if (!quota_ || stored_bytes == 0) return std::optional<std::string>();
  RETURN_IF_ERROR(quota_->check_undo(stored_bytes));
  return quota_->warning();
}

std::optional<std::string> Destination::alarm_warning() const {
  if (!etcd_ || !etcd_->has_raised_alarm()) return std::nullopt;
  return kNoSpaceAdvice;
}

// --- the mirror ---------------------------------------------------------------------------------

Result<void> Destination::look_at_mirror() {
  if (cluster_ == nullptr) return {};
  ASSIGN_OR_RETURN(view, client::read_mirror(*cluster_));
  mirror_ = std::move(view);
  if (!options_.is_on) return {};
  if (!mirror_.mark) {
    return Error{ErrorCode::configuration,
                 mirror_.is_promoted()
                     ? "this cluster was promoted, and is the store now; leave out --into-etcd"
                     : "this cluster is not a mirror; --into-etcd needs one, or else --backup FILE "
                       "with --from URL"};
  }
  if (!mirror_.differs() || is_after_restore_) return {};
  return mirror::contradiction("`paxledger status` shows the difference");
}

Result<void> Destination::await_mirror(Duration wait_max) {
  constexpr Duration kPauseMax = std::chrono::milliseconds(100);
  const auto deadline = std::chrono::steady_clock::now() + wait_max;
  const auto is_behind = [this] {
    return mirror_.revision < etcd_->seen() || mirror_.gaps.has_open();
  };
  if (is_behind()) RETURN_IF_ERROR(look_at_mirror());
  for (Duration pause = std::chrono::milliseconds(2); is_behind();) {
    if (std::chrono::steady_clock::now() >= deadline) return still_behind(mirror_, etcd_->seen());
    RETURN_IF_ERROR(kube::pause_unless_stopped(pause, stop_));
    pause = std::min(2 * pause, kPauseMax);
    RETURN_IF_ERROR(look_at_mirror());
  }
  return {};
}

Result<void> Destination::catch_up(std::optional<Duration> wait_max) {
  if (!etcd_ || cluster_ == nullptr || is_after_restore_) return {};
  RETURN_IF_ERROR(await_mirror(wait_max.value_or(options_.mirror_wait_max)));
  // A restored etcd can have the mirror's revision again while no process follows it.
  const auto compared = mirror::compare_last_changes(etcd_->client(), *cluster_, mirror_.revision);
  if (compared) return {};
  // A user who may read only some keys relies on the comparison of the process that follows.
  const ErrorCode code = compared.error().code;
  const bool is_impossible = code == ErrorCode::unauthorized || code == ErrorCode::pruned;
  if (is_impossible && client::lag_warnings(mirror_).empty()) return {};
  return compared.error();
}

kube::Commit Destination::commit(const std::vector<kube::Write>& writes) {
  if (const auto looked = look_at_mirror(); !looked) {
    return {.error = looked.error(), .is_refused = true};
  }
  std::uint64_t bytes = 0;
  for (const kube::Write& write : writes) {
    if (!write.value && !write.removes) continue;
    bytes += stored_bytes(write.key.size(), write.value ? write.value->size() : 0);
  }
  if (const auto admitted = quota_->admit_transaction(bytes); !admitted) {
    return {.error = admitted.error(), .is_refused = true};
  }
  return etcd_->commit(writes);
}

// --- plain keys ---------------------------------------------------------------------------------

Result<Destination::SharedUndo> Destination::plan_undo(client::UndoQuery query) {
  invariant(cluster_ != nullptr, "a plan from the history has a cluster");
  if (mirror_.mark) query.limits = step_limits(options_.operations_max);
  return client::await<Result<SharedUndo>>(
      [&](const auto& done) { client::plan_undo(*cluster_, query, {}, done); });
}

Result<Destination::SharedUndo> Destination::plan_undo_to(client::UndoQuery query,
                                                          const std::vector<kv::ScanItem>& wanted,
                                                          Revision since) {
  if (etcd_ || mirror_.mark) query.limits = step_limits(options_.operations_max);
  if (!etcd_) return client::plan_undo_to(*cluster_, query, wanted, since);
  const auto scan = [this](const kv::KeyRange& range, const auto& visit) {
    return etcd_->scan(range, {}, [&visit](const kv::ScanItem& item) {
      visit(item);
      return true;
    });
  };
  ASSIGN_OR_RETURN(planned, client::plan_undo_of_scan(scan, query, wanted, since));
  return std::make_shared<const client::Undo>(std::move(planned));
}

client::Outcome Destination::undo(const SharedUndo& planned) {
  if (planned->refusal) return client::Outcome::of(*planned->refusal);
  if (const auto allowed = check_writable(); !allowed) return client::Outcome::of(allowed.error());
  if (etcd_) return write_steps(*store_without_history(), planned->plan);
  return client::await([&](const auto& done) { client::undo(*cluster_, planned, {}, done); });
}

// --- objects of Kubernetes ----------------------------------------------------------------------

Result<void> Destination::check_backup(const kube::Backup& backup,
                                       const std::string& kubernetes_prefix) {
  if (!etcd_ || (options_.is_forced && !is_after_restore_)) return {};
  auto checked = check_same_kubernetes(*store_without_history(), backup, kubernetes_prefix);
  if (checked || checked.error().code != ErrorCode::bad_request) return checked;
  const std::string& evidence = checked.error().message;
  return Error{ErrorCode::bad_request,
               is_after_restore_ ? "the mirror may be of another Kubernetes: " + evidence +
                                       ". Check --from and --etcd-user. Nothing was written"
                                 : "the backup may be of another Kubernetes: " + evidence +
                                       ". Check --from, or add --force. Nothing was written"};
}

std::unique_ptr<kube::Store> Destination::etcd_store_with(std::unique_ptr<kube::Store> past,
                                                          const std::stop_token& end_pauses) {
  invariant(etcd_ != nullptr, "only --into-etcd reads etcd");
  const auto self = shared_from_this();
  return etcd_store({
      .etcd = etcd_,
      .past = std::move(past),
      .await_past = [self] { return self->await_mirror(self->options_.mirror_wait_max); },
      .commit = [self](const std::vector<kube::Write>& writes) { return self->commit(writes); },
      .stop = end_pauses,
  });
}

std::unique_ptr<kube::Store> Destination::store(const std::stop_token& end_pauses) {
  if (cluster_ == nullptr || is_after_restore_) return etcd_store_with(nullptr, end_pauses);
  auto past = kube::across_gaps(kube::store_of(*cluster_, end_pauses), mirror_.gaps);
  if (!etcd_) return past;
  return etcd_store_with(std::move(past), end_pauses);
}

std::unique_ptr<kube::Store> Destination::store_without_history() {
  return etcd_store_with(nullptr, stop_);
}

}  // namespace paxledger::undo
