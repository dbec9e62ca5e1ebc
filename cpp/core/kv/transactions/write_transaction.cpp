#include "core/kv/transactions/write_transaction.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "core/kv/commands/compaction.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/user.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::kv {

CommandResult Keyspace::read(std::string_view key) const {
  const auto entry = tree.find(key);
  if (!entry) return {ErrorCode::not_found, {}, {}};
  return {ErrorCode::ok, entry->revision, tree.share_value(*entry)};
}

void Keyspace::remove_oldest(std::string_view prefix) {
  const auto oldest = tree.seek(prefix).next();
  if (oldest && oldest->key.starts_with(prefix)) tree.remove(std::string(oldest->key));
}

void Change::undo(Tree& tree) const {
  if (before.get() == nullptr) {
    tree.remove(after->entry().key);
  } else {
    tree.graft(before);
  }
}

Revision WriteTransaction::take_revision() {
  if (changes_->empty()) space_->revision = space_->revision.plus(step_);
  return space_->revision;
}

Revision WriteTransaction::put(std::string_view key, std::string_view value, LeaseId lease) {
  const Revision revision = take_revision();
  auto [before, after] = space_->tree.write(key, value, revision, lease);
  if (before.get() == nullptr) {
    ++space_->keys;
    space_->topics.add(key);
  }
  changes_->push_back(
      {std::move(before), std::move(after), revision, false, order_, is_computing_});
  return revision;
}

std::uint64_t WriteTransaction::record_removal(NodePointer removed) {
  if (removed.get() == nullptr) return 0;
  const std::uint64_t count = removed->totals().keys;
  space_->keys -= count;
  const Revision revision = take_revision();
  changes_->push_back({std::move(removed), {}, revision, false, order_, is_computing_});
  return count;
}

std::uint64_t WriteTransaction::remove(const Keys& keys) {
  if (!keys.to) return record_removal(space_->tree.remove(keys.from));
  std::uint64_t count = 0;
  for (const KeyRange& part : keys.range().visible_parts()) {
    count += record_removal(space_->tree.cut(part));
  }
  return count;
}

void WriteTransaction::roll_back() {
  for (; !changes_->empty(); changes_->pop_back()) changes_->back().undo(space_->tree);
  space_->revision = began_at_;
  space_->keys = keys_;
}

void WriteTransaction::keep_receipt(std::string_view key, std::string_view value) {
  const Revision revision = space_->revision;
  const Receipt receipt{space_->timestamp, space_->height, ledger::sha256({value}),
                        std::string(key)};
  space_->tree.put({numbered_key(kReceiptPrefix, revision.value()), encode_receipt(receipt)});
  if (++space_->receipts > kReceiptsMax) space_->remove_oldest(kReceiptPrefix);
}

Revision WriteTransaction::skip_to(Revision revision) {
  if (version() >= Version(3) && space_->revision == Revision(0) && revision > Revision(0)) {
    Origin{revision, space_->timestamp}.save(space_->tree);
  }
  return space_->revision = std::max(space_->revision, revision);
}

void WriteTransaction::adopt(Revision revision, std::span<const Entry> entries) {
  space_->revision = revision;
  Origin{revision, space_->timestamp, true}.save(space_->tree);
  for (const Entry& entry : entries) {
    NodePointer leaf = TreeNode::make_leaf(entry);
    space_->tree.graft(leaf);
    ++space_->keys;
    space_->topics.add(entry.key);
    changes_->push_back({{}, std::move(leaf), revision, false, order_++});
  }
}

bool WriteTransaction::is_confined() const {
  const auto entry = find(std::string(kUserPrefix).append(owner_));
  return entry && parse_user(entry->value).value_or(User()).is_confined();
}

CommandResult WriteTransaction::compact(Revision revision) {
  const std::string key = compaction_key(is_confined() ? owner_ : "");
  const auto mark = [this](std::string_view name) {
    return parse_compaction(find(name).value_or(Entry()).value);
  };
  if (revision > space_->revision) return {ErrorCode::not_found, space_->revision, {}};
  if (revision <= std::max(mark(key), mark(kCompactionPrefix))) {
    return {ErrorCode::compare_failed, space_->revision, {}};
  }
  std::string value;
  append_le(value, revision.value());
  space_->tree.put({key, value});
  return {ErrorCode::ok, space_->revision, {}};
}

// --- mirrors ------------------------------------------------------------------------------------

void WriteTransaction::use_revision(Revision revision) {
  invariant(!has_changes() && revision > space_->revision, "revisions rise");
  space_->revision = revision;
  step_ = 0;
}

void WriteTransaction::put_as_it_is(const Entry& entry) {
  invariant(entry.revision == space_->revision, "all changes share one revision");
  NodePointer before = space_->tree.remove(entry.key);
  NodePointer after = TreeNode::make_leaf(entry);
  space_->tree.graft(after);
  if (before.get() == nullptr) {
    ++space_->keys;
    space_->topics.add(entry.key);
  }
  changes_->push_back(
      {std::move(before), std::move(after), entry.revision, false, order_, is_computing_});
}

void WriteTransaction::put_unrecorded(const Entry& entry) {
  if (!find(entry.key)) ++space_->keys;
  space_->tree.put(entry);
}

void WriteTransaction::remove_unrecorded(std::string_view key) {
  --space_->keys;
  space_->tree.remove(key);
}

Tree WriteTransaction::cut_state(std::string_view prefix) {
  return Tree(space_->tree.cut(KeyRange::of_prefix(prefix)));
}

// --- leases -------------------------------------------------------------------------------------

void WriteTransaction::follow_changes() {
  for (const Change& change : *changes_)
    space_->leases.follow(space_->tree, change.before, change.after);
}

std::optional<Refusal> WriteTransaction::check_use(LeaseId id,
                                                   const std::optional<Lease>& lease) const {
  if (!lease) return Refusal{Reason::unknown_lease, id};
  if (lease->owner == owner_) return std::nullopt;
  if (version() >= Version(3) && lease->owner == kSharedOwner && !is_confined())
    return std::nullopt;
  // Nodes are administrators. They are the only senders that are no users.
  const auto entry = find(std::string(kUserPrefix).append(owner_));
  if (!entry || parse_user(entry->value).value_or(User()).role == Role::admin) return std::nullopt;
  return Refusal{Reason::lease_of_another_user, id};
}

std::optional<Refusal> WriteTransaction::check_attach(LeaseId id, std::size_t further_keys) {
  const auto lease = Leases::find(space_->tree, id);
  if (auto refusal = check_use(id, lease)) return refusal;
  if (lease->is_of_one_key) return Refusal{Reason::lease_of_one_key, id};
  if (space_->leases.has_room(space_->tree, id, further_keys)) return std::nullopt;
  return Refusal{Reason::too_many_keys_of_lease, id};
}

// Who takes the id of an ended lease makes the renewals of its former holder fail, also of others.
bool WriteTransaction::is_free(LeaseId id) const {
  if (Leases::find(space_->tree, id)) return false;
  return id > space_->leases.last() || !is_confined() || IdBase::of(tree()).has_skipped(id);
}

std::optional<Refusal> WriteTransaction::check_new_leases(std::size_t count) const {
  if (space_->leases.size() + count <= kLeasesMax) return std::nullopt;
  return Refusal{Reason::too_many_leases};
}

void WriteTransaction::grant(LeaseId id, std::uint64_t ttl_ms, bool is_of_one_key, bool is_chosen) {
  if (space_->granted == kNoLease) space_->granted = id;
  if (!is_chosen) space_->leases.count_to(id);
  space_->leases.grant(
      space_->tree, id,
      {ttl_ms, space_->now.plus(ttl_ms * 1000), is_of_one_key, std::string(owner_)});
}

void WriteTransaction::adopt_lease(LeaseId id, std::uint64_t ttl_ms) {
  if (auto lease = Leases::find(tree(), id)) {
    lease->ttl_ms = ttl_ms;
    return renew(id, std::move(*lease));
  }
  space_->leases.grant(space_->tree, id,
                       {ttl_ms, now().plus(ttl_ms * 1000), false, std::string(kSharedOwner)});
}

void WriteTransaction::end_lease(LeaseId id, const Lease& lease) {
  for (const std::string_view key : space_->leases.keys_of(space_->tree, id)) remove({key});
  space_->leases.end(space_->tree, id, lease);
}

// A renewal may have come between the leader's decision and this command.
void WriteTransaction::expire_if_due(LeaseId id) {
  const auto lease = Leases::find(space_->tree, id);
  if (!lease || is_mirror()) return;
  const bool is_orphan =
      version() >= Version(3) && lease->is_of_one_key && space_->leases.keys_of(tree(), id).empty();
  if (lease->deadline >= space_->now && !is_orphan) return;
  const std::size_t first = changes_->size();
  end_lease(id, *lease);
  for (Change& change : std::span(*changes_).subspan(first)) change.expired = true;
}

}  // namespace paxledger::kv
