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
};

// Messages with numbers above `after` and up to `through` may be missing. Those among them that
// their topic still keeps do follow.
struct FeedGap {
  Revision after;
  Revision through;
  // A restore has ended the history, and not a prune. What came after its backup is gone.
  bool is_restore = false;
  // The topic still keeps all messages after the place that the backup had.
  bool has_all_of_backup = false;
  // Only messages up to FeedQuery::received may be missing.
  bool lacks_only_repeats = false;
};

struct FeedBatch {
  std::optional<FeedGap> gap;         // a gap that precedes `messages`
  std::vector<FeedMessage> messages;  // by rising numbers
  Revision through;                   // the place after this batch; at least the last number
  std::vector<SharedBytes> pages;     // the replies that the messages point into
};

}  // namespace paxledger::client
