// The idle members of groups that wait at this node (docs/decisions/0062).
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/engine/io.hpp"

namespace paxledger::engine {

// Each message that becomes ready calls the member that has waited longest. That one may be gone,
// so while messages stay ready, twice as many are called after each pause.
//
// Invariant: no line is empty, and each one that has ready messages is in `unserved_`.
class IdleMembers {
 public:
  [[nodiscard]] std::size_t size() const { return by_end_.size(); }
  [[nodiscard]] bool has_line(const std::string& group) const { return lines_.contains(group); }
  // Precondition: it is a Poll for a turn.
  void add(ClientRead read);
  // For each block.
  void note(const kv::BlockRecord& record);
  // Both append the polls that stop waiting.
  void call(const kv::Tree& tree, Instant now, std::vector<ClientRead>& called);
  void take_due(Instant now, std::vector<ClientRead>& due);
  [[nodiscard]] Instant next_deadline() const;

 private:
  struct Line {
    std::map<std::uint64_t, ClientRead> waiting;  // by ticket
    std::vector<Revision> ready;                  // at the last look
    std::size_t calls_next = 1;
    Instant calls_at = Instant::never();
  };
  using Lines = std::map<std::string, Line, std::less<>>;  // by the prefix of the group

  void note_key(std::string_view key, bool is_deleted);
  void look(Lines::iterator line, const kv::Tree& tree, Instant now,
            std::vector<ClientRead>& called);
  void schedule(Lines::iterator line, Instant at);
  ClientRead take(Lines::iterator line, std::uint64_t ticket);

  Lines lines_;
  std::map<std::pair<Instant, std::uint64_t>, std::string> by_end_;
  std::set<std::pair<Instant, std::string>> unserved_;
  std::set<std::string, std::less<>> touched_;  // prefixes of groups or topics
  std::uint64_t tickets_ = 0;
};

}  // namespace paxledger::engine
