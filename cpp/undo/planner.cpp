#include "undo/planner.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "core/kubernetes/object.hpp"
#include "undo/key_planning.hpp"
#include "undo/object_planning.hpp"
#include "undo/quota.hpp"

namespace paxledger::undo {
namespace {

// What a plan writes.
struct Load {
  std::uint64_t stored_bytes = 0;
  std::size_t encrypted = 0;  // values

  void add(std::string_view key, std::string_view value) {
    stored_bytes += undo::stored_bytes(key.size(), value.size());
    if (kubernetes::is_encrypted(value)) ++encrypted;
  }
};

Load load_of(const client::Undo& undo) {
  Load load;
  for (const auto& [before, last] : undo.plan.changes) {
    load.add(last.key.view(), before ? before->value.view() : "");
  }
  return load;
}

Load load_of(const kube::Plan& plan) {
  Load load;
  for (const kube::Row& row : plan.rows) {
    if (row.writes()) load.add(row.key, row.old->value.view());
  }
  return load;
}

std::string old_key_warning(std::size_t count) {
  return fmt::format(
      "{} encrypted, so kube-apiserver needs the key that it had at the time of the backup. "
      "Without that key, it cannot list any object of the same kind",
      count == 1 ? "1 object is" : fmt::format("{} objects are", count));
}

Error with_nothing_written(Error error) {
  error.message += "; nothing was written";
  return error;
}

void add_last_remarks(Destination& destination, const Load& load, bool is_from_backup,
                      Remarks& remarks) {
  for (const std::string& warning : destination.warnings()) remarks.warnings.push_back(warning);
  if (is_from_backup && destination.is_into_etcd() && load.encrypted > 0) {
    remarks.warnings.push_back(old_key_warning(load.encrypted));
  }
  const auto room = destination.check_room(load.stored_bytes);
  if (!room) {
    remarks.lack_of_room = room.error();
  } else if (*room) {
    remarks.warnings.push_back(**room);
  }
}

}  // namespace

Result<std::shared_ptr<Planner>> Planner::open(const Destination::Setup& setup, std::string own_key,
                                               const std::stop_token& stop) {
  ASSIGN_OR_RETURN(destination, Destination::open(setup, std::move(own_key), stop));
  return std::make_shared<Planner>(setup.cluster, std::move(destination), stop);
}

Result<KeyPlan> Planner::plan_keys(KeyRequest wanted, const Dialog& dialog) {
  const bool is_from_backup = wanted.backup || destination_->is_after_restore();
  ASSIGN_OR_RETURN(made, make_key_plan(cluster_, *destination_, std::move(wanted), dialog));
  add_last_remarks(*destination_, load_of(*made.undo), is_from_backup, made);
  return made;
}

Result<ObjectPlan> Planner::plan_objects(ObjectRequest wanted, const Dialog& dialog) {
  ObjectPlanning planning(cluster_, *destination_, std::move(wanted), dialog, end_pauses_);
  ASSIGN_OR_RETURN(made, planning.run());
  store_ = planning.take_store();
  add_last_remarks(*destination_, load_of(made.plan), made.plan.request.backup != nullptr, made);
  return made;
}

std::optional<Error> Planner::refusal_of(const Remarks& plan) const {
  if (const auto allowed = destination_->check_writable(); !allowed) return allowed.error();
  if (plan.lack_of_room) return with_nothing_written(*plan.lack_of_room);
  return std::nullopt;
}

client::Outcome Planner::write_keys(const Destination::SharedUndo& undo) {
  const auto room = destination_->check_room(load_of(*undo).stored_bytes);
  if (!room) return client::Outcome::of(with_nothing_written(room.error()));
  return destination_->undo(undo);
}

kube::Applied Planner::write_objects(const kube::Plan& plan, const kube::Pace& pace) {
  const auto room = destination_->check_room(load_of(plan).stored_bytes);
  if (!room) return {.error = with_nothing_written(room.error())};
  return kube::apply_plan(*store_, plan, pace);
}

Result<void> Planner::keep_disks(std::vector<kube::Disk>& disks) {
  return kube::keep_disks(*store_, disks);
}

}  // namespace paxledger::undo
