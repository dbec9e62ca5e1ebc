#include "core/kv/sessions/sessions.hpp"

#include <algorithm>
#include <map>

#include "core/kv/state_keys.hpp"

namespace paxledger::kv {
namespace {

// session := owner_length:u32 owner silence_max:u64 last_heard:u64 last_command:u64 results
std::string encode_session(const Session& session) {
  std::string bytes;
  append_sized(bytes, session.owner);
  append_le(bytes, session.silence_max);
  append_le(bytes, session.last_heard.value());
  append_le(bytes, session.last_command);
  session.results.append_to(bytes);
  return bytes;
}

Session read_session(ByteReader& in) {
  return {std::string(in.sized()), in.number<std::uint64_t>(), in.id<ClusterTime>(),
          in.number<std::uint64_t>(), SessionResults::read(in)};
}

}  // namespace

Sessions::Sessions(const Sessions& other)
    : now_(other.now_),
      last_(other.last_),
      commands_(other.commands_),
      values_(other.values_),
      saved_(other.saved_) {
  for (const auto& ids : other.queues_) {
    for (const SessionId id : ids) add(id, other.sessions_.at(id));
  }
}

void Sessions::add(SessionId id, Session session) {
  session.scheduled = session.deadline();
  expiry_.emplace(session.scheduled, id);
  session.is_heavy = session.results.count() > kResultsLight;
  session.place = queue(session.is_heavy).insert(queue(session.is_heavy).end(), id);
  results_ += session.results.count();
  sessions_.emplace(id, std::move(session));
}

void Sessions::advance_time(ClusterTime now) {
  now_ = now;
  while (!expiry_.empty() && expiry_.begin()->first < now) {
    const SessionId id = expiry_.begin()->second;
    Session& session = sessions_.at(id);
    if (session.deadline() < now) {
      close(id);
      continue;
    }
    auto check = expiry_.extract(expiry_.begin());
    check.value().first = session.scheduled = session.deadline();
    expiry_.insert(std::move(check));
  }
}

SessionId Sessions::longest_silent() const {
  const auto& [light, heavy] = queues_;
  if (light.empty() || heavy.empty()) return (light.empty() ? heavy : light).front();
  const bool is_light = find(light.front())->last_command < find(heavy.front())->last_command;
  return (is_light ? light : heavy).front();
}

SessionId Sessions::open(std::string_view owner, std::uint64_t silence_ms_max) {
  if (size() >= kSessionsMax) close(longest_silent());
  last_ = last_.next();
  const std::uint64_t silence_max =
      std::clamp(silence_ms_max, kSessionMillisecondsMin, kSessionMillisecondsMax) * 1000;
  add(last_, {std::string(owner), silence_max, now_, ++commands_});
  return last_;
}

void Sessions::close(SessionId id) {
  const Session* const session = find(id);
  if (session == nullptr) return;
  expiry_.erase({session->scheduled, id});
  queue(session->is_heavy).erase(session->place);
  results_ -= session->results.count();
  sessions_.erase(id);
  values_.forget(id);
  if (id <= saved_.last) saved_.closed.push_back(id);
}

Session* Sessions::on_command(const Command& command) {
  const auto found = sessions_.find(command.session);
  if (found == sessions_.end()) return nullptr;
  Session& session = found->second;
  session.last_heard = now_;
  session.last_command = ++commands_;
  results_ -= session.results.count();
  session.results.acknowledge(command.acknowledged);
  values_.forget(command.session, command.acknowledged);
  results_ += session.results.count();
  requeue(session);
  return &session;
}

void Sessions::keep(Session& session, const Command& command, const CommandResult& result) {
  if (results_ >= kResultsMax) {
    // One session cannot keep kResultsMax results, and this one is last in its queue.
    invariant(queue(true).size() > 1, "too many results are those of several sessions");
    close(queue(true).front());
  }
  session.results.keep(command.sequence, result);
  if (!result.value.empty())
    values_.keep(command.session, command.sequence, commands_, result.value);
  ++results_;
  requeue(session);
}

void Sessions::requeue(Session& session) {
  const bool is_heavy = session.results.count() > kResultsLight;
  queue(is_heavy).splice(queue(is_heavy).end(), queue(session.is_heavy), session.place);
  session.is_heavy = is_heavy;
}

std::optional<CommandResult> Sessions::result_of(SessionId id, const Session& session,
                                                 Sequence sequence) const {
  const auto* const kept = session.results.find(sequence);
  if (kept == nullptr) return std::nullopt;
  if (!kept->has_value) return CommandResult{kept->code, kept->revision, {}};
  const auto value = values_.find(id, sequence);
  const bool is_lost = !value && kept->code == ErrorCode::ok;
  CommandResult result{is_lost ? ErrorCode::pruned : kept->code, kept->revision,
                       value.value_or(SharedBytes())};
  result.explain();
  return result;
}

const Session* Sessions::find(SessionId id) const {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : &found->second;
}

void Sessions::save(Tree& tree, std::string& counters) {
  for (const SessionId id : saved_.closed) tree.remove(numbered_key(kSessionPrefix, id.value()));
  for (const auto& ids : queues_) {
    for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
      const Session& session = sessions_.at(*id);
      if (session.last_command <= saved_.commands) break;
      tree.put({numbered_key(kSessionPrefix, id->value()), encode_session(session)});
    }
  }
  values_.save(tree);
  saved_ = {last_, commands_, {}};
  append_le(counters, now_.value());
  append_le(counters, last_.value());
  append_le(counters, commands_);
}

bool Sessions::load(const Tree& tree, ByteReader& counters) {
  now_ = counters.id<ClusterTime>();
  last_ = counters.id<SessionId>();
  commands_ = counters.number<std::uint64_t>();
  saved_ = {last_, commands_, {}};
  std::map<std::uint64_t, std::pair<SessionId, Session>> by_last_command;
  for (auto cursor = tree.seek(kSessionPrefix); const auto entry = cursor.next();) {
    if (!entry->key.starts_with(kSessionPrefix)) break;
    const SessionId id(number_of(entry->key));
    ByteReader in(entry->value);
    Session session = read_session(in);
    if (in.failed() || id > last_ || entry->key != numbered_key(kSessionPrefix, id.value())) {
      return false;
    }
    const std::uint64_t last_command = session.last_command;
    by_last_command.try_emplace(last_command, id, std::move(session));
  }
  for (auto& [last_command, open] : by_last_command) add(open.first, std::move(open.second));
  return values_.load(tree) && !counters.failed();
}

void Sessions::hash_into(StateHasher& hasher) const {
  const auto& [now, last, commands, results, sessions, queues, expiry, values, saved] = *this;
  values.hash_into(hasher);
  hasher.add(now, last, commands, sessions.size());
  for (const auto& ids : queues) {
    for (const SessionId id : ids) hasher.add(id, encode_session(sessions.at(id)));
  }
}

}  // namespace paxledger::kv
