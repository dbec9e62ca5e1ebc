// The messages that a feed (feed.hpp) delivers at once.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"

namespace paxledger::client {

// The views point into the bytes of the message's FeedBatch.
struct FeedMessage {
  Revision number;
  std::string_view topic;  // the name
  std::string_view value;
  std::uint64_t time_ms = 0;  // the Unix time of the publish, or 0 if it is unknown
};

// Messages with numbers above `after` and up to `through` may be missing. Those among them that
// their topic still keeps do follow.
struct FeedGap {
  enum class Cause : std::uint8_t {
    prune,
    // A prune or a restore, but only messages up to FeedQuery::received may be missing.
    lost_repeats,
    // What came after the backup is gone, and so may be earlier messages.
    restore,
    // What came after the backup is gone. The topic keeps all that the backup had after the place.
    restore_with_all_of_backup,
  };

  Revision after;
  Revision through;
  Cause cause = Cause::prune;
};

struct FeedBatch {
  std::optional<FeedGap> gap;         // a gap that precedes `messages`
  std::vector<FeedMessage> messages;  // by rising numbers
  Revision through;                   // the place after this batch; at least the last number
  std::vector<SharedBytes> pages;     // the replies that the messages point into
};

}  // namespace paxledger::client
