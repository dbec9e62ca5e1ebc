#include "core/kv/state_machine.hpp"

#include <algorithm>
#include <type_traits>

#include "core/kv/commands/origin.hpp"
#include "core/kv/mirror/mirror_state.hpp"
#include "core/kv/mirror/own_writes.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {
namespace {

CommandResult failure(ErrorCode code) {
  return {code, {}, {}};
}

bool is_out_of_order(const Command& command, const Session& session) {
  const Append* const append = command.as<Append>();
  if (append == nullptr || append->after == Sequence(0)) return false;
  const SessionResults::Kept* const earlier = session.results.find(append->after);
  return earlier == nullptr || earlier->code != ErrorCode::ok;
}

}  // namespace

ScanPage scan(const Tree& tree, std::string_view prefix, std::string_view after,
              std::size_t count_max, std::size_t bytes_max) {
  ScanPage page;
  std::size_t bytes = 0;
  auto cursor = tree.seek(std::max(prefix, after));
  while (const auto entry = cursor.next()) {
    if (!entry->key.starts_with(prefix)) break;
    if (entry->key == after) continue;
    if (is_system_key(entry->key) && !is_system_key(prefix)) {
      page.steps += cursor.steps();
      cursor = tree.seek(KeyRange::of_prefix(kSystemPrefix).to);
      continue;
    }
    bytes += entry->key.size() + entry->value.size();
    page.more = !page.items.empty() && (page.items.size() >= count_max || bytes > bytes_max);
    if (page.more) break;
    page.items.push_back({SharedBytes::copy_of(entry->key), tree.share_value(*entry),
                          entry->revision, entry->created, entry->version, entry->lease});
  }
  page.steps += cursor.steps();
  return page;
}

// counters := revision:u64 keys:u64 receipts:u64 time:u64 last_session:u64 commands:u64
void StateMachine::save() {
  std::string counters;
  append_le(counters, space_.revision.value());
  append_le(counters, space_.keys);
  append_le(counters, space_.receipts);
  sessions_.save(space_.tree, counters);
  space_.leases.save(space_.tree);
  put_state(kCountersKey, counters);
}

ClusterTime StateMachine::time_in(std::string_view counters) {
  ByteReader in(counters);
  in.bytes(3 * sizeof(std::uint64_t));
  return in.id<ClusterTime>();
}

std::optional<StateMachine> StateMachine::load(Tree tree) {
  StateMachine machine;
  machine.space_.tree = std::move(tree);
  ByteReader counters(machine.find(kCountersKey).value_or(Entry()).value);
  machine.space_.version = std::max(
      kFirstVersion, ByteReader(machine.find(kVersionKey).value_or(Entry()).value).id<Version>());
  machine.space_.revision = counters.id<Revision>();
  machine.space_.keys = counters.number<std::uint64_t>();
  machine.space_.receipts = counters.number<std::uint64_t>();
  if (!machine.sessions_.load(machine.space_.tree, counters)) return std::nullopt;
  if (!machine.space_.leases.load(machine.space_.tree)) return std::nullopt;
  machine.space_.topics.load(machine.space_.tree);
  machine.space_.runs.load(machine.space_.tree);
  if (machine.find(kMirrorKey)) {
    const bool is_within_gap = Gaps::of(machine.space_.tree).has_open();
    machine.space_.mirroring = is_within_gap ? Mirroring::within_gap : Mirroring::whole;
  }
  return machine;
}

void StateMachine::advance_time(ClusterTime now, Height height, Timestamp timestamp) {
  sessions_.advance_time(now);
  space_.height = height;
  space_.timestamp = timestamp;
  space_.now = now;
  space_.work = {};
  space_.leases.sweep(space_.tree);
  space_.topics.sweep(space_.tree);
}

template <class Kind>
CommandResult StateMachine::run_in_session(const Command& command, const Kind& operation) {
  const auto execute = [&] {
    WriteTransaction transaction(space_, changes_, owner_);
    if (transaction.is_mirror()) [[unlikely]] {
      if (auto result = intercept_in_mirror(command.operation, transaction)) return *result;
    }
    const bool may_run = command.via.empty() || Via::parse(command.via).is_current(transaction);
    CommandResult result =
        may_run ? operation.run(transaction) : CommandResult::of({Reason::fronts_changed});
    transaction.finish();
    return result;
  };
  Session* const found = sessions_.on_command(command);
  if (found == nullptr) return failure(ErrorCode::session_expired);
  Session& session = *found;
  if (!session.owner.empty()) owner_ = session.owner;
  repeated_ = true;
  // The client has this command's result already.
  if (command.sequence <= session.results.acknowledged()) return failure(ErrorCode::bad_request);
  if (auto first = sessions_.result_of(command.session, session, command.sequence)) return *first;
  repeated_ = false;
  if (!session.results.fits(command.sequence)) return failure(ErrorCode::overloaded);
  CommandResult result =
      is_out_of_order(command, session) ? CommandResult::of({Reason::out_of_order}) : execute();
  if constexpr (std::is_same_v<Kind, Prune>) sessions_.forget_values();
  if constexpr (std::is_same_v<Kind, MirrorRevision>) owner_ = kEtcdAuthor;
  if (space_.version < Version(3)) result.explain();
  if (!only_reads(command.operation)) sessions_.keep(session, command, result);
  result.explain();
  return result;
}

template <class Kind>
CommandResult StateMachine::run([[maybe_unused]] const Command& command,
                                [[maybe_unused]] const Kind& operation) {
  if (!command.via.empty() && Via::need().version > version()) return failure(Via::need().code);
  if constexpr (requires { operation.need(); }) {
    if (const Need need = operation.need(); need.version > version()) return failure(need.code);
  }
  if constexpr (RunsInSession<Kind>) {
    return run_in_session(command, operation);
  } else if constexpr (std::is_same_v<Kind, OpenSession>) {
    owner_ = operation.owner;
    const SessionId id = sessions_.open(operation.owner, operation.silence_ms_max);
    return {ErrorCode::ok, {}, encode_session_id(id)};
  } else if constexpr (std::is_same_v<Kind, CloseSession>) {
    if (const std::string* const owner = owner_of(command.session)) owner_ = *owner;
    sessions_.close(command.session);
    return {};
  } else if constexpr (requires { &Kind::run; }) {
    WriteTransaction transaction(space_, changes_);
    return operation.run(transaction);
  } else if constexpr (std::is_same_v<Kind, RaiseVersion>) {
    raise_version(operation.version);
    return {};
  } else if constexpr (std::is_same_v<Kind, RaiseIds>) {
    raise_ids(operation.base);
    return {};
  } else if constexpr (std::is_same_v<Kind, LimitResults>) {
    sessions_.limit_values(space_.tree, operation.bytes);
    return {};
  } else {
    return failure(ErrorCode::compare_failed);  // the engine applies those that still count
  }
}

Effect StateMachine::apply(const Command& command, std::uint32_t position) {
  changes_.clear();
  released_.clear();
  owner_.clear();
  repeated_ = false;
  space_.position = position;
  space_.granted = kNoLease;
  Effect effect{std::visit([&](const auto& each) { return run(command, each); }, command.operation),
                changes_, owner_, repeated_, space_.granted};
  if (space_.runs.empty()) return effect;
  for (const Change& change : changes_) {
    if (change.after.get() == nullptr) follow_deletion(change);
  }
  effect.released = released_;
  return effect;
}

void StateMachine::follow_deletion(const Change& change) {
  std::string_view first;
  std::string_view last;
  if (change.is_of_range()) {
    // The change keeps the bytes of these keys.
    const Tree deleted(change.before);
    first = deleted.walk({}).next()->key;
    last = deleted.walk({}, true).next()->key;
  } else {
    first = last = change.before->entry().key;
  }
  if (Tree pages = space_.runs.remove_lists(space_.tree, first, last); pages.size() > 0)
    released_.push_back(std::move(pages));
  // A command that adopts a part deletes its key too, and does not name it.
  if (change.is_computed || change.is_of_range()) return;
  std::vector<Change> none;
  WriteTransaction writes(space_, none);
  drop_abandoned_part(writes, first);
}

void StateMachine::raise_version(Version version) {
  if (version <= space_.version) return;
  const bool may_have_keys_of_topics =
      space_.revision > Revision(0) && space_.mirroring == Mirroring::off;
  if (space_.version < kRunsVersion && version >= kRunsVersion && may_have_keys_of_topics)
    put_state(kConversionKey, "");
  space_.version = version;
  std::string value;
  append_le(value, version.value());
  put_state(kVersionKey, value);
}

void StateMachine::raise_ids(std::uint64_t base) {
  if (find(kIdBaseKey)) return;
  IdBase{base, space_.leases.last()}.save(space_.tree);
  sessions_.skip_to(SessionId(base));
  space_.leases.count_to(std::max(space_.leases.last(), LeaseId(base)));
}

void StateMachine::prefetch(std::span<const Command> commands, std::size_t next) const {
  constexpr std::size_t kCachedKeysMax = 2000;  // other work pushes larger trees out of the cache
  constexpr std::size_t kKeysAtOnce = 32;       // the paths of more would not stay in the cache
  if (space_.tree.size() <= kCachedKeysMax || commands.size() == 1 || next % kKeysAtOnce != 0)
    return;
  std::vector<std::string_view> keys;
  keys.reserve(kKeysAtOnce);
  for (const auto& command :
       commands.subspan(next, std::min(kKeysAtOnce, commands.size() - next))) {
    for_each_access(command.operation, [&](const KeyAccess& each) {
      if (keys.size() < 4 * kKeysAtOnce) keys.push_back(each.key);
    });
  }
  space_.tree.prefetch(keys);
}

std::optional<CommandResult> StateMachine::known_result(SessionId id, Sequence sequence) const {
  const Session* const session = sessions_.find(id);
  return session == nullptr ? std::nullopt : sessions_.result_of(id, *session, sequence);
}

const std::string* StateMachine::owner_of(SessionId id) const {
  const Session* const session = sessions_.find(id);
  return session == nullptr ? nullptr : &session->owner;
}

void StateMachine::hash_into(StateHasher& hasher) const {
  // The version and the mark of a mirror are in the tree.
  const auto& [space, sessions, changes, released, owner, repeated] = *this;
  const auto& [tree, revision, keys, receipts, leases, topics, runs, version, mirroring, height,
               timestamp, now, work, position, granted] = space;
  hasher.add(tree.size(), sessions, revision, receipts, leases.last());
  for (auto cursor = tree.seek({}); const auto entry = cursor.next();) {
    hasher.add(entry->key, entry->value, entry->created, entry->revision, entry->version,
               entry->lease);
  }
}

}  // namespace paxledger::kv
