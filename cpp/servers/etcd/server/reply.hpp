// The answer to one request, in the form that gRPC or etcd's JSON gateway gives it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "etcd/api/messages.hpp"
#include "etcd/api/status.hpp"
#include "servers/etcd/server/byte_queue.hpp"

namespace paxledger::etcd {

inline constexpr std::string_view kJsonType = "application/json";
inline constexpr std::string_view kTextType = "text/plain; charset=utf-8";
inline constexpr std::string_view kGrpcType = "application/grpc";

// The protocol takes bytes from `body` once is_ready(). A JSON stream has one message per line.
struct Reply {
  bool is_grpc = false;
  bool is_stream = false;
  bool has_messages = false;
  bool is_ended = false;
  int http_status = 200;
  std::string_view content_type;
  ByteQueue body;
  Status status;  // for gRPC's trailers

  [[nodiscard]] bool is_ready() const { return is_ended || (is_stream && has_messages); }

  // `size` is the message's protobuf_size().
  void add(const Response& response, std::size_t size);
  void end(Status outcome);
  // Sets the whole reply.
  void set(int code, std::string_view type, std::string_view bytes);
};

// Encodes the value of the trailer `grpc-message`.
[[nodiscard]] std::string percent_encoded(std::string_view message);

}  // namespace paxledger::etcd
