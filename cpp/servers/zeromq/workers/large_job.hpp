// A job that goes to its socket in parts. While the socket reads nothing, the front can drop the
// value, and read it from the topic again later.
#pragma once

#include "client/bus/message_reads.hpp"
#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/sockets/connection.hpp"

namespace paxledger::zeromq {

class LargeJob {
 public:
  static constexpr std::size_t kPartBytes = std::size_t{64} << 10;

  LargeJob(Connection& connection, const EntryParts& parts, const kv::PagedMessage& message);

  // Writes the next part, if it has the value. Returns whether that was the last one.
  bool send_part();
  // Drops the value if the socket has taken no part since the last call.
  void drop_value_if_stalled();
  // Returns whether the socket waits for a value that was dropped.
  [[nodiscard]] bool needs_value() const;
  // If the topic has deleted the job, this closes the connection, which is inside a message.
  void read_value();

  [[nodiscard]] std::size_t size() const { return size_; }  // in ZMTP
  [[nodiscard]] std::size_t held_bytes() const { return bytes_ || is_reading_ ? size_ : 0; }

 private:
  void encode(std::string_view value);
  void on_read(const Result<client::LoadedMessages>& read);

  Connection& connection_;
  const EntryParts parts_;
  const Revision number_;
  Callbacks callbacks_{parts_.services.loop};

  std::optional<std::string> bytes_;
  std::size_t size_ = 0;
  std::size_t sent_ = 0;
  bool has_moved_ = false;
  bool is_reading_ = false;
  Instant paused_until_;  // after a failed read
};

}  // namespace paxledger::zeromq
