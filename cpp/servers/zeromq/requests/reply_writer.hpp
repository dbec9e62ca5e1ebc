// Stores the replies of the workers of one entry. It outlives their connections, and never gives
// up.
//
// A first reply that fits into a value goes to its message at once, which acknowledges the request
// with it. Further replies, and the parts of large ones, wait in one queue, which is written one
// transaction at a time (client/bus/reply_keys.hpp).
//
// Invariants:
//  1. The replies to a request are stored in their order.
//  2. If the cluster refuses the first reply, because the request has gone to another worker, the
//     further ones are dropped.
#pragma once

#include <deque>

#include "client/bus/message.hpp"
#include "client/bus/reply_keys.hpp"
#include "servers/zeromq/entry_parts.hpp"

namespace paxledger::zeromq {

class ReplyWriter {
 public:
  // The replies of one worker to one request. Only the writer uses the fields.
  struct Series {
    Revision request;
    std::uint64_t count = 0;                   // of the replies so far
    std::shared_ptr<client::Message> message;  // until the first reply is settled
    std::size_t first_bytes = 0;               // what that message holds meanwhile
    bool is_lost = false;
  };

  explicit ReplyWriter(const EntryParts& parts) : parts_(parts) {}
  ReplyWriter(const ReplyWriter&) = delete;
  ReplyWriter& operator=(const ReplyWriter&) = delete;
  ~ReplyWriter();

  // Precondition of both: the value has at most kv::kMessageBytesMax.
  std::shared_ptr<Series> add_first(std::shared_ptr<client::Message> message,
                                    std::string_view value);
  void add_further(const std::shared_ptr<Series>& series, std::string_view value);
  void tick();

  // While this is true, no further replies should be read.
  [[nodiscard]] bool is_full() const;
  [[nodiscard]] bool has_queued() const { return !queue_.empty(); }
  // Returns why the queue is not written, or an empty text.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  struct Reply {
    std::shared_ptr<Series> series;
    std::uint64_t index = 0;
    SharedBytes value;
    std::vector<Revision> parts;  // those that are stored of a large value
  };
  using Puts = std::vector<std::pair<std::string, std::string_view>>;

  void enqueue(const std::shared_ptr<Series>& series, std::string_view value);
  void pop();
  void send_first(const std::shared_ptr<Series>& series, std::string_view value);
  // Returns whether the first reply is settled.
  bool finish_first(Series& series);

  void advance();
  void write_part();
  void on_part_written(Revision revision);
  void write_further();
  void commit(const Puts& puts, std::function<void(Revision)> written);

  const EntryParts parts_;
  Callbacks callbacks_{parts_.services.loop};

  std::deque<Reply> queue_;
  std::vector<std::shared_ptr<Series>> repeated_;  // The client repeats their first replies.
  std::size_t bytes_ = 0;                          // of all replies that are not confirmed
  std::vector<std::string> last_keys_;             // The next transaction deletes these.
  std::function<void(bool)> end_errand_;           // set while the queue has replies
  bool is_writing_ = false;
  net::Timer pause_;  // after a failure
  std::string problem_;
};

}  // namespace paxledger::zeromq
