// Reads the messages that some topics keep in one state, by rising numbers across all of them.
//
// Keys sort by topic first. So it lists the numbers, which takes 16 bytes for each message, sorts
// them, and then reads the values page by page.
#pragma once

#include "client/coordination/feed_batch.hpp"
#include "client/coordination/state_reader.hpp"

namespace paxledger::client {

// The coroutines run under the lock of the Background, and may be called again after an error.
class KeptMessages {
 public:
  // Selects the numbers above `after` and up to `through`.
  KeptMessages(StateReader state, std::string topic, bool is_prefix, Revision after,
               Revision through)
      : state_(std::move(state)),
        topic_(std::move(topic)),
        is_prefix_(is_prefix),
        after_(after),
        through_(through) {}

  // The place of the last batch is `through`.
  Async<Result<FeedBatch>> next();

 private:
  struct Listed {
    Revision number;
    std::size_t topic = 0;  // an index into `prefixes_`
  };

  Async<Result<void>> list();
  Async<Result<void>> list_topic(std::string_view name);

  StateReader state_;
  const std::string topic_;
  const bool is_prefix_;
  const Revision after_;
  const Revision through_;

  bool is_listed_ = false;
  std::vector<std::string> prefixes_;  // of the keys of each topic's messages
  std::vector<Listed> unread_;         // the highest number first
};

}  // namespace paxledger::client
