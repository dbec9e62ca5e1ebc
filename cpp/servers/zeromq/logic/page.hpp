// The messages of a topic between two places, encoded once for all subscribers.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/bus/feed_batch.hpp"
#include "servers/zeromq/logic/prefix_set.hpp"

namespace paxledger::zeromq {

// A place is a revision, and stands for the messages with higher numbers.
class Page {
 public:
  // The offsets are in the page's bytes.
  struct Message {
    Revision number;
    std::uint32_t begin = 0;
    std::uint32_t end = 0;
    std::uint32_t first_frame = 0;
    std::uint32_t first_frame_bytes = 0;
  };
  using Messages = std::span<const Message>;

  Page(Revision its_after, const client::FeedBatch& batch, std::optional<client::FeedGap> its_gap);

  // Returns whether the page continues at this place.
  [[nodiscard]] bool covers(Revision place) const { return after <= place && place < through; }
  [[nodiscard]] Messages messages_after(Revision place) const;
  // Returns the first matching message among these, and its matching neighbours up to the limits.
  // Only a single message may exceed `bytes_max`. Precondition: `count_max` is not 0.
  [[nodiscard]] Messages first_run(Messages messages, const PrefixSet& prefixes,
                                   std::uint64_t count_max, std::size_t bytes_max) const;
  // Returns neighbours in ZMTP. Precondition: there is at least one.
  [[nodiscard]] std::string_view bytes_of(Messages run) const;

  // Returns the number of the last message, or 0.
  [[nodiscard]] Revision last_number() const;
  [[nodiscard]] std::size_t memory_bytes() const;

  const Revision after;
  const Revision through;
  const std::optional<client::FeedGap> gap;  // a gap before the messages

 private:
  std::string bytes_;
  std::vector<Message> messages_;
};

}  // namespace paxledger::zeromq
