#include "old_data/old_state.hpp"

#include <algorithm>

#include "old_data/old_block.hpp"

namespace paxledger::old_data {
namespace {

constexpr std::uint64_t kOldSilenceMsMin = 1'000;
constexpr std::uint64_t kOldSilenceMsMax = 86'400'000;
constexpr std::uint64_t kOldWindow = 4096;
constexpr std::size_t kOldSessionsMax = 100'000;
constexpr std::size_t kOldResultsMax = std::size_t{1} << 22;
constexpr std::size_t kOldResultsLight = 32;

}  // namespace

void OldState::apply(const ledger::Block& block) {
  now_ = block.header.proposal.timestamp.microseconds();
  expire_sessions();
  for (const std::string_view bytes : commands_of(block)) {
    const auto command = parse_old_command(bytes);
    if (!command) continue;
    const bool opens = command->kind == kv::CommandKind::open_session;
    const bool closes = command->kind == kv::CommandKind::close_session;
    const auto found = sessions_.find(command->session);
    if (found == sessions_.end()) {
      if (opens) open(*command);
    } else if (found->second.is_open) {
      touch(command->session, !closes);
      if (!opens && !closes) run(*command, found->second);
    }
  }
}

void OldState::expire_sessions() {
  while (!deadlines_.empty() && deadlines_.begin()->first < now_) {
    const SessionId id = deadlines_.begin()->second;
    if (sessions_.at(id).is_open) {
      touch(id, false);
    } else {
      forget(id);
    }
  }
}

void OldState::open(const kv::Layout& command) {
  if (sessions_.size() >= kOldSessionsMax) {
    forget((closed_.empty() ? open_ : closed_).begin()->second);
  }
  sessions_[command.session].silence_us =
      1000 * std::clamp(command.argument, kOldSilenceMsMin, kOldSilenceMsMax);
  touch(command.session, true);
}

void OldState::run(const kv::Layout& command, Session& session) {
  session.acknowledged = std::max(session.acknowledged, command.acknowledged);
  results_ -= session.results.size();
  session.results.erase(session.results.begin(), session.results.upper_bound(session.acknowledged));
  results_ += session.results.size();
  if (command.kind == kv::CommandKind::read || command.sequence <= session.acknowledged ||
      command.sequence.value() - session.acknowledged.value() > kOldWindow ||
      session.results.contains(command.sequence)) {
    return;
  }
  execute(command);
  if (results_ >= kOldResultsMax) {
    // There are many of these, and `session` is the last.
    forget(std::find_if(open_.begin(), open_.end(), [this](const auto& each) {
             return sessions_.at(each.second).results.size() > kOldResultsLight;
           })->second);
  }
  session.results.insert(command.sequence);
  ++results_;
}

void OldState::execute(const kv::Layout& command) {
  const auto found = entries.find(command.key);
  const Revision current = found == entries.end() ? Revision(0) : found->second.revision;
  if (command.kind == kv::CommandKind::remove) {
    if (found == entries.end()) return;
    entries.erase(found);
    revision = revision.next();
  } else if (command.kind == kv::CommandKind::put || current == Revision(command.argument)) {
    revision = revision.next();
    entries[std::string(command.key)] = {std::string(command.value), revision};
  }
}

void OldState::touch(SessionId id, bool is_open) {
  Session& session = sessions_.at(id);
  unlist(id, session);
  session.is_open = is_open;
  session.turn = ++turns_;
  session.deadline = now_ + std::min(session.silence_us, UINT64_MAX - now_);
  (is_open ? open_ : closed_).emplace(session.turn, id);
  deadlines_.emplace(session.deadline, id);
  if (is_open) return;
  results_ -= session.results.size();
  session.results.clear();
}

void OldState::unlist(SessionId id, const Session& session) {
  (session.is_open ? open_ : closed_).erase(session.turn);
  deadlines_.erase({session.deadline, id});
}

void OldState::forget(SessionId id) {
  const Session& session = sessions_.at(id);
  unlist(id, session);
  results_ -= session.results.size();
  sessions_.erase(id);
}

}  // namespace paxledger::old_data
