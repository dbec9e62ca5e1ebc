// How a node answers a MessageQuery: it finds the runs of one page, and then loads their bytes.
//
// There are three places to find runs, and the first that has them all is used:
//  1. The run lists (plan_from_lists). They need no history, so a backlog outlives prunes.
//  2. The newest values of the keys `published`, in memory (recent_messages.hpp).
//  3. Their older values, in the history on disk (disk/history/reader_messages.cpp).
#pragma once

#include <optional>

#include "core/kv/runs/message_page.hpp"
#include "core/kv/state_machine.hpp"

namespace paxledger::kv {

// The runs of one page.
//
// Invariant: the numbers of its pieces rise, and lie above `query.after` and up to `head.through`.
class MessagePlan {
 public:
  struct Piece {
    std::string list;
    Run run;
    std::optional<SharedBytes> value;  // of a message that was a key, before cluster version 6
  };

  // Makes an empty plan that reaches as far as the query and the state allow.
  MessagePlan(MessageQuery its_query, const StateMachine& store);

  // Adds the part of the run that has higher numbers than all before. Returns false once the page
  // is full, and ends it.
  bool add(std::string_view list, const Run& run, std::optional<SharedBytes> value = {});
  // Ends the page early. Precondition: it has all wanted messages up to here.
  void end_at(Revision through) { head.through = std::min(head.through, std::max(through, last_)); }

  // Tells whether the query asks for the messages of this run list.
  [[nodiscard]] bool wants(std::string_view list) const;
  [[nodiscard]] const std::vector<Piece>& pieces() const { return pieces_; }
  [[nodiscard]] std::uint64_t count() const { return count_; }  // of the messages

  // Returns `before`, followed by the encoded page. The page ends early where a block cannot be
  // read, or after too many. Errors: those of MessageLoader::load(), for the first piece.
  [[nodiscard]] Result<SharedBytes> load(MessageLoader::ReadOps read,
                                         std::string_view before = {}) const;

  MessageQuery query;
  MessagePage head;  // without messages

 private:
  [[nodiscard]] bool has_room_for(const Run& run) const;

  std::vector<Piece> pieces_;
  Revision last_;  // the highest number of a piece, or `query.after`
  std::uint64_t count_ = 0;
  std::uint64_t bytes_ = 0;
};

// Errors: overloaded, until the topics are runs; pruned, for a place before a restore.
[[nodiscard]] Result<void> check_readable(const StateMachine& store, const MessageQuery& query);

// Fills the plan and returns true, if the run lists have all that its query asks for. Adds the
// number of pages that it has read to `work`.
[[nodiscard]] bool plan_from_lists(MessagePlan& plan, const StateMachine& store,
                                   std::uint64_t& work);

// Returns the runs that a put of a key `published` has added. It leaves out those that no command
// of this revision can have made: before cluster version 6, any user could put that key.
[[nodiscard]] std::vector<Run> runs_published_by(const Entry& put);

}  // namespace paxledger::kv
