// Answers the questions of peers from this node's files. Damage that it meets becomes a hole.
#pragma once

#include <map>

#include "disk/upkeep/context.hpp"
#include "disk/upkeep/peers/messages.hpp"

namespace paxledger::upkeep {

class Answerer {
 public:
  explicit Answerer(Context& context) : context_(context) {}

  Message answer(NodeId from, const Message& question);
  // Call it at each tick.
  void drop_unused();

 private:
  // The index that a peer fetches piece by piece.
  struct Offer {
    IndexPiece head;
    std::string bytes;
    Instant expires;
  };

  Result<Message> blocks(const AskBlocks& question);
  Result<Message> index(NodeId from, const AskIndex& question);
  Result<Offer> make_offer(HeightRange heights);
  Result<Message> values(const AskValues& question);
  Result<OldValues::Value> value(history::Reader& reader, Height base, const AskValues::Put& put);

  Context& context_;
  std::map<NodeId, Offer> offers_;
};

}  // namespace paxledger::upkeep
