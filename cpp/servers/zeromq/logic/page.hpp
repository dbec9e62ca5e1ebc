// The messages of a topic between two places, encoded once for all subscribers.
#pragma once

#include <optional>
#include <vector>

#include "client/bus/feed_batch.hpp"
#include "servers/zeromq/logic/prefix_set.hpp"

namespace paxledger::zeromq {

// A place is a revision, and stands for the messages with higher numbers.
class Page {
 public:
  // What one subscriber gets of a page.
  struct Selection {
    SharedBytes bytes;  // in ZMTP
    std::vector<Revision> numbers;
  };

  Page(Revision its_after, const client::FeedBatch& batch, std::optional<client::FeedGap> its_gap);

  // Returns the messages after the place that match.
  [[nodiscard]] Selection select(Revision place, const PrefixSet& prefixes) const;
  // Returns the number of the last message, or 0.
  [[nodiscard]] Revision last_number() const;
  [[nodiscard]] std::size_t memory_bytes() const;

  const Revision after;
  const Revision through;
  const std::optional<client::FeedGap> gap;  // a gap before the messages

 private:
  // The offsets are in `bytes_`.
  struct Message {
    Revision number;
    std::size_t begin = 0;
    std::size_t end = 0;
    std::size_t first_frame = 0;
    std::size_t first_frame_bytes = 0;
  };

  SharedBytes bytes_;
  std::vector<Message> messages_;
};

}  // namespace paxledger::zeromq
