// The replies that wait for one requester, in their order.
//
// A requester may read late, or be away. Nothing can make its workers wait for it, since they may
// be at another front. But the history has their replies. So beyond a mebibyte, the outbox keeps
// only where a reply is, and reads it again when its turn has come. It does the same for each large
// reply, so a connection has at most one of those in memory.
#pragma once

#include <deque>

#include "client/bus/reply_keys.hpp"
#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/sockets/connection.hpp"

namespace paxledger::zeromq {

class Outbox {
 public:
  explicit Outbox(const EntryParts& parts) : parts_(parts) {}

  // `sent` is called after replies were added to the connection's output, and before that is
  // written.
  void attach(Connection& connection, std::function<void()> sent);
  void detach();
  // `envelope` is in ZMTP. Precondition: the reply has a value, or is `stored`, or both.
  void add(std::string envelope, std::optional<SharedBytes> value,
           std::optional<client::StoredReply> stored = std::nullopt);
  // Call it when the connection's output is empty.
  void send();

  [[nodiscard]] bool empty() const { return replies_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return other_bytes_ + value_bytes_; }

 private:
  struct Reply {
    std::string envelope;
    std::optional<SharedBytes> value;  // Without it, the reply must be read.
    std::optional<client::StoredReply> stored;
  };

  void send_first(const SharedBytes& value);
  void read(const client::StoredReply& stored);
  void on_read(const Result<SharedBytes>& value);
  void forget_value(Reply& reply);

  const EntryParts parts_;
  Callbacks callbacks_{parts_.services.loop};
  Connection* connection_ = nullptr;
  std::function<void()> sent_;

  std::deque<Reply> replies_;
  std::size_t value_bytes_ = 0;
  std::size_t other_bytes_ = 0;
  bool is_reading_ = false;  // the first reply
  net::Timer pause_;         // after a failed read
};

}  // namespace paxledger::zeromq
