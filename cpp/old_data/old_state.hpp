// Applies blocks of format 1 by the rules of their release. A block may hold repeated, late and
// refused commands, so its effect depends on the sessions:
//
//  1. Before a block, open sessions that were silent for too long are closed, and those that have
//     been closed for as long are forgotten, by their deadlines and then their ids.
//  2. The client chooses the id. open_session makes an unknown session, keeps an open one alive,
//     and does nothing to a closed one.
//  3. A command runs once: if its session is open, and its sequence is within the window above the
//     acknowledged one.
//  4. Too many sessions evict the one that was closed first, or else was silent longest. Too many
//     results evict the one that was silent longest of those that keep many.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "core/kv/commands/command.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::old_data {

struct OldEntry {
  std::string value;
  Revision revision;
};
using OldEntries = std::map<std::string, OldEntry, std::less<>>;

class OldState {
 public:
  // Precondition: the block came from old_data/old_block.hpp, and is the next one.
  void apply(const ledger::Block& block);

  OldEntries entries;
  Revision revision;  // of the last change

 private:
  struct Session {
    std::uint64_t silence_us = 0;
    std::uint64_t deadline = 0;  // the last moment at which it is open, or remembered
    std::uint64_t turn = 0;      // its key in open_ or closed_
    bool is_open = true;
    Sequence acknowledged;
    std::set<Sequence> results;
  };

  void expire_sessions();
  void open(const kv::Layout& command);
  void run(const kv::Layout& command, Session& session);
  void execute(const kv::Layout& command);
  // Restarts the time of a session, and puts it last among the open or the closed ones.
  void touch(SessionId id, bool is_open);
  void unlist(SessionId id, const Session& session);
  void forget(SessionId id);

  std::uint64_t now_ = 0;
  std::uint64_t turns_ = 0;
  std::size_t results_ = 0;  // of all sessions
  std::map<SessionId, Session> sessions_;
  std::map<std::uint64_t, SessionId> open_;
  std::map<std::uint64_t, SessionId> closed_;
  std::set<std::pair<std::uint64_t, SessionId>> deadlines_;
};

}  // namespace paxledger::old_data
