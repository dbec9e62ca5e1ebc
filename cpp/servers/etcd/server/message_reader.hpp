// Cuts the body of a request into messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "etcd/api/status.hpp"
#include "servers/etcd/server/byte_queue.hpp"

namespace paxledger::etcd {

enum class Framing : std::uint8_t {
  grpc,         // each message follows a flag for compression and its length, 4 bytes big-endian
  json_body,    // the body is one message
  json_stream,  // objects, with or without white space between them
};

inline constexpr std::size_t kGrpcPrefixBytes = 5;

class MessageReader {
 public:
  // Neither a message nor an error: more bytes are needed.
  struct Next {
    std::optional<std::string_view> message;  // valid until the reader is changed
    Status status;
  };

  // `bytes_max` limits a message in protobuf form. As JSON it may have half as much again.
  MessageReader(Framing framing, std::size_t bytes_max)
      : framing_(framing), bytes_max_(bytes_max) {}

  void add(std::string_view bytes) { bytes_.back() += bytes; }
  [[nodiscard]] Next next(bool is_at_end);
  // Removes the message that next() gave.
  void pop();
  void clear() { bytes_.clear(); }

  [[nodiscard]] std::size_t held_bytes() const { return bytes_.held_bytes(); }

 private:
  Next next_grpc();
  Next next_json_object();

  Framing framing_;
  std::size_t bytes_max_;
  ByteQueue bytes_;
  std::size_t scanned_ = 0;
  std::size_t depth_ = 0;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
};

[[nodiscard]] Status message_too_large(std::size_t bytes, std::size_t bytes_max);

}  // namespace paxledger::etcd
