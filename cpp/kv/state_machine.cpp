#include "kv/state_machine.hpp"

#include <algorithm>

#include "kv/proof.hpp"
#include "kv/state_keys.hpp"
#include "kv/user.hpp"
#include "ledger/sha256.hpp"

namespace paxledger::kv {
namespace {

CommandResult failure(ErrorCode code) {
  return {code, {}, {}};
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
    page.items.push_back({std::string(entry->key), tree.share_value(*entry), entry->revision});
  }
  page.steps += cursor.steps();
  return page;
}

// counters := revision:u64 keys:u64 receipts:u64 time:u64 last_session:u64 commands:u64
void StateMachine::save() {
  std::string counters;
  append_le(counters, revision_.value());
  append_le(counters, keys_);
  append_le(counters, receipts_);
  sessions_.save(tree_, counters);
  put_state(kCountersKey, counters);
}

std::optional<StateMachine> StateMachine::load(Tree tree) {
  StateMachine machine;
  machine.tree_ = std::move(tree);
  ByteReader counters(machine.find(kCountersKey).value_or(Entry()).value);
  machine.revision_ = counters.id<Revision>();
  machine.keys_ = counters.number<std::uint64_t>();
  machine.receipts_ = counters.number<std::uint64_t>();
  if (!machine.sessions_.load(machine.tree_, counters)) return std::nullopt;
  return machine;
}

void StateMachine::advance_time(ClusterTime now, Height height, Timestamp timestamp) {
  sessions_.advance_time(now);
  height_ = height;
  timestamp_ = timestamp;
}

CommandResult StateMachine::apply(std::string_view bytes) {
  const auto command = parse_command(bytes);
  if (!command) return failure(command.error().code);
  // The engine applies those that still count.
  if (is_leader_command(command->kind)) return failure(ErrorCode::compare_failed);
  if (command->kind == CommandKind::open_session) {
    const SessionId id = sessions_.open(command->value, command->argument);
    return {ErrorCode::ok, {}, encode_session_id(id)};
  }
  if (command->kind == CommandKind::close_session) {
    sessions_.close(command->session);
    return {};
  }
  return run_in_session(*command);
}

void StateMachine::prefetch(std::span<const std::string_view> commands, std::size_t next) const {
  constexpr std::size_t kCachedKeysMax = 2000;  // other work pushes larger trees out of the cache
  constexpr std::size_t kKeysAtOnce = 32;       // the paths of more would not stay in the cache
  if (tree_.size() <= kCachedKeysMax || commands.size() == 1 || next % kKeysAtOnce != 0) return;
  std::vector<std::string_view> keys;
  keys.reserve(kKeysAtOnce);
  for (const auto bytes : commands.subspan(next, std::min(kKeysAtOnce, commands.size() - next))) {
    if (const auto command = parse_command(bytes)) keys.push_back(command->key);
  }
  tree_.prefetch(keys);
}

CommandResult StateMachine::run_in_session(const Command& command) {
  Session* const found = sessions_.on_command(command);
  if (found == nullptr) return failure(ErrorCode::session_expired);
  Session& session = *found;
  // The client has this command's result already.
  if (command.sequence <= session.results.acknowledged()) return failure(ErrorCode::bad_request);
  if (const auto first = session.results.find(command.sequence)) return *first;
  if (!session.results.fits(command.sequence)) return failure(ErrorCode::overloaded);

  CommandResult result = execute(command);
  if (command.kind != CommandKind::read) sessions_.keep(session, command.sequence, result);
  return result;
}

CommandResult StateMachine::execute(const Command& command) {
  switch (command.kind) {
    case CommandKind::put:
    case CommandKind::compare_and_put:
      return put(command);
    case CommandKind::remove:
      return remove(command);
    case CommandKind::read:
      return read(command.key);
    case CommandKind::raise_revision:
      revision_ = std::max(revision_, Revision(command.argument));
      return {ErrorCode::ok, revision_, {}};
    default:
      invariant_broken("only commands of a session are executed", std::source_location::current());
  }
}

CommandResult StateMachine::put(const Command& command) {
  if (command.kind == CommandKind::compare_and_put) {
    const Revision current = find(command.key).value_or(Entry()).revision;
    if (current != Revision(command.argument)) return {ErrorCode::compare_failed, current, {}};
  }
  revision_ = revision_.next();
  if (tree_.write(command.key, command.value, revision_)) ++keys_;
  if (command.receipt) {
    const Digest value = ledger::sha256({command.value});
    put_state(numbered_key(kReceiptPrefix, revision_.value()),
              encode_receipt({timestamp_, height_, value, std::string(command.key)}));
    if (++receipts_ > kReceiptsMax) remove_oldest(kReceiptPrefix);
  }
  return {ErrorCode::ok, revision_, {}};
}

CommandResult StateMachine::remove(const Command& command) {
  const auto entry = find(command.key);
  if (!entry) return failure(ErrorCode::not_found);
  if (command.argument != 0 && entry->revision != Revision(command.argument)) {
    return {ErrorCode::compare_failed, entry->revision, {}};
  }
  tree_.remove(command.key);
  --keys_;
  revision_ = revision_.next();
  return {};
}

CommandResult StateMachine::read(std::string_view key) const {
  const auto entry = find(key);
  if (!entry) return failure(ErrorCode::not_found);
  return {ErrorCode::ok, entry->revision, tree_.share_value(*entry)};
}

void StateMachine::remove_oldest(std::string_view prefix) {
  const auto oldest = tree_.seek(prefix).next();
  if (oldest && oldest->key.starts_with(prefix)) tree_.remove(std::string(oldest->key));
}

std::optional<CommandResult> StateMachine::known_result(SessionId id, Sequence sequence) const {
  const Session* const session = sessions_.find(id);
  return session == nullptr ? std::nullopt : session->results.find(sequence);
}

const std::string* StateMachine::owner_of(SessionId id) const {
  const Session* const session = sessions_.find(id);
  return session == nullptr ? nullptr : &session->owner;
}

void StateMachine::hash_into(StateHasher& hasher) const {
  const auto& [tree, sessions, revision, keys, receipts, height, timestamp] = *this;
  hasher.add(tree.size(), sessions, revision, receipts);
  for (auto cursor = tree.seek({}); const auto entry = cursor.next();) {
    hasher.add(entry->key, entry->value, entry->created, entry->revision, entry->version);
  }
}

}  // namespace paxledger::kv
