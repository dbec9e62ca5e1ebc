// Reads the messages that some topics keep in one state, by rising numbers across all of them.
//
// The keys of one topic sort by number, so it reads them as a range. For a prefix of topics it
// lists the numbers, which takes 16 bytes for each message, sorts them, and then reads the values.
#pragma once

#include "client/bus/feed_batch.hpp"
#include "client/bus/state_reader.hpp"

namespace paxledger::client {

// The coroutines run under the lock of the Background, and may be called again after an error.
class KeptMessages {
 public:
  static constexpr std::uint32_t kMessagesAtOnce = 1024;  // of one topic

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

  [[nodiscard]] kv::KeyRange range_of(const std::string& prefix) const;
  // Returns 0 if the key is not that of a selected message.
  [[nodiscard]] Revision number_of(const kv::ScanItem& item, const std::string& prefix) const;

  Async<Result<FeedBatch>> next_of_topic();
  Async<Result<FeedBatch>> next_of_prefix();
  Async<Result<void>> list();
  Async<Result<void>> list_topic(std::string_view name);

  StateReader state_;
  const std::string topic_;
  const bool is_prefix_;
  const Revision after_;
  const Revision through_;

  // For one topic.
  std::string next_key_;  // empty before the first page
  Revision place_ = after_;

  // For a prefix.
  bool is_listed_ = false;
  std::vector<std::string> prefixes_;  // of the keys of each topic's messages
  std::vector<Listed> unread_;         // the highest number first
};

}  // namespace paxledger::client
