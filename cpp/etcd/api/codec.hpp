// Messages in protobuf form, and in protobuf's JSON mapping as etcd's gateway uses it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <variant>

#include "etcd/api/messages.hpp"
#include "etcd/api/status.hpp"

namespace paxledger::etcd {

// Two bytes on the wire can become an element of a repeated field, which takes far more memory.
inline constexpr std::size_t kElementsMax = 16'384;
inline constexpr std::size_t kElementBytes = 2 * sizeof(RequestOp);  // a vector may be half empty
// etcd allows transactions in 128 levels, and each level is two messages.
inline constexpr std::size_t kDepthMax = 2 * 128 + 2;

struct Decoded {
  Status status;
  std::size_t elements = 0;  // of all repeated fields
};

// Both fill the alternative that `request` holds, and skip unknown fields.
[[nodiscard]] Decoded decode_protobuf(std::string_view bytes, Request& request);
[[nodiscard]] Decoded decode_json(std::string_view text, Request& request);

[[nodiscard]] std::size_t protobuf_size(const Request& request);
[[nodiscard]] std::size_t protobuf_size(const Response& response);

void append_protobuf(std::string& out, const Request& request);
void append_protobuf(std::string& out, const Response& response);

// The JSON is on one line.
void append_json(std::string& out, const Request& request);
void append_json(std::string& out, const Response& response);

// Returns the error for a request beyond kElementsMax or kDepthMax.
[[nodiscard]] inline Status too_complex(const Request& request) {
  return {Code::invalid_argument, std::holds_alternative<TxnRequest>(request)
                                      ? "etcdserver: too many operations in txn request"
                                      : "etcdserver: request is too large"};
}

}  // namespace paxledger::etcd
