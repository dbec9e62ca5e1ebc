#include "core/kv/changes/block_record.hpp"

#include "base/utf8.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {
namespace {

constexpr std::uint64_t kKeyAtMask = (std::uint64_t{1} << 48) - 1;
constexpr std::uint64_t kKeySizeMask = (std::uint64_t{1} << 15) - 1;

}  // namespace

void KeyChanges::add(const KeyChange& change) {
  items_.push_back({keys_.size() & kKeyAtMask, change.key.size() & kKeySizeMask, change.deleted,
                    change.revision, change.previous, change.created, change.version});
  keys_ += change.key;
}

void KeyChanges::add_all(const KeyChanges& other) {
  for (Item item : other.items_) {
    item.key_at = (item.key_at + keys_.size()) & kKeyAtMask;
    items_.push_back(item);
  }
  keys_ += other.keys_;
}

void KeyChanges::reserve(std::size_t count) {
  constexpr std::size_t kUsualKeyBytes = 24;
  items_.reserve(count);
  keys_.reserve(count * kUsualKeyBytes);
}

BlockRecorder::BlockRecorder(const ledger::Block& block, const StateMachine& store)
    : store_(store),
      record_{block.header.height, block.header.proposal.timestamp, block.hash},
      outcomes_(store.revision()) {
  record_.changes.reserve(block.header.op_count);
}

std::uint64_t BlockRecorder::user_of(std::string_view owner, std::string_view client) {
  if (owner.empty() && client.empty()) return OutcomeWriter::kNoUser;
  const std::string both = client.empty() ? std::string() : Author{client, owner}.text();
  const std::string_view author = client.empty() ? owner : both;
  if (const auto known = users_.find(author); known != users_.end()) return known->second;
  const auto entry = store_.find(std::string(kUserPrefix) + std::string(owner));
  const auto user = entry ? parse_user(entry->value) : std::nullopt;
  // Clients take the name for text.
  return users_[std::string(author)] = outcomes_.add_user(
             Author{client.substr(0, utf8_length(client)), user ? user->name : owner}.text());
}

void BlockRecorder::add(const Command& command, const Effect& effect) {
  std::uint64_t count = 0;
  for (const Change& change : effect.changes) {
    if (change.is_of_range()) {
      count += record_.deleted.emplace_back(change.revision, Tree(change.before)).second.size();
      continue;
    }
    const bool deleted = change.after.get() == nullptr;
    const bool is_new = change.before.get() == nullptr;
    Entry before = (is_new ? change.after : change.before)->entry();
    if (is_new) {
      before.revision = {};
      if (--before.version == 0) before.created = {};
    } else if (before.created == Revision(0)) {
      before = {before.key};  // No revision has that value (core/kv/mirror/own_writes.hpp).
    }
    record_.changes.add(
        {before.key, change.revision, deleted, before.revision, before.created, before.version});
    ++count;
  }
  const CommandResult& result = effect.result;
  const auto ask = [&](const auto& each) {
    if constexpr (requires { each.note(result, {}); }) note_ = each.note(result, effect.changes);
  };
  note_.clear();
  const bool has_computed = !effect.changes.empty() && effect.changes.back().is_computed;
  if ((!result.value.empty() || has_computed) && result.code == ErrorCode::ok && !effect.repeated)
    std::visit(ask, command.operation);
  const bool has_via = !command.via.empty() && store_.version() >= Via::need().version;
  const std::string_view client = has_via ? Via::parse(command.via).client : std::string_view();
  // The result of a repeat depends on when its client acknowledged the first one.
  outcomes_.add(effect.repeated ? ErrorCode::ok : result.code, store_.revision(), count,
                user_of(effect.owner, client), effect.repeated, note_, effect.lease);
}

BlockRecord BlockRecorder::finish() {
  record_.revision = store_.revision();
  record_.outcomes = outcomes_.finish();
  return std::move(record_);
}

}  // namespace paxledger::kv
