#include "servers/etcd/server/reply.hpp"

#include "base/bytes.hpp"
#include "etcd/api/codec.hpp"
#include "etcd/api/json_text.hpp"
#include "servers/etcd/server/message_reader.hpp"

namespace paxledger::etcd {
namespace {

int http_status_of(Code code) {
  switch (code) {
    case Code::ok:
      return 200;
    case Code::invalid_argument:
    case Code::failed_precondition:
    case Code::out_of_range:
      return 400;
    case Code::unauthenticated:
      return 401;
    case Code::permission_denied:
      return 403;
    case Code::not_found:
      return 404;
    case Code::already_exists:
    case Code::aborted:
      return 409;
    case Code::resource_exhausted:
      return 429;
    case Code::cancelled:
      return 499;
    case Code::unimplemented:
      return 501;
    case Code::unavailable:
      return 503;
    case Code::deadline_exceeded:
      return 504;
    default:
      return 500;
  }
}

// etcd 3.6 has only `code` and `message`. Clients of etcd 3.5 read the fields after them.
void append_json_error(std::string& out, const Status& status, bool is_stream) {
  const std::string code = std::to_string(static_cast<int>(status.code));
  if (is_stream) out += R"({"error":)";
  out += R"({"code":)" + code + R"(,"message":)";
  append_json_string(out, status.message);
  if (is_stream) {
    out += R"(,"grpc_code":)" + code;
    out += R"(,"http_code":)" + std::to_string(http_status_of(status.code)) + "}}\n";
  } else {
    out += R"(,"error":)";
    append_json_string(out, status.message);
    out += '}';
  }
}

}  // namespace

void Reply::add(const Response& response, std::size_t size) {
  has_messages = true;
  std::string& out = body.back();
  if (is_grpc) {
    out.reserve(out.size() + kGrpcPrefixBytes + size);
    out += '\0';
    for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>(size >> shift);
    append_protobuf(out, response);
    return;
  }
  if (is_stream) out += R"({"result":)";
  append_json(out, response);
  if (is_stream) out += "}\n";
}

void Reply::end(Status outcome) {
  is_ended = true;
  if (outcome.ok()) return;
  if (!is_stream) {
    has_messages = false;
    body.clear();
  }
  if (is_grpc) {
    status = std::move(outcome);
    return;
  }
  if (!has_messages) http_status = http_status_of(outcome.code);
  append_json_error(body.back(), outcome, is_stream);
}

void Reply::set(int code, std::string_view type, std::string_view bytes) {
  http_status = code;
  content_type = type;
  body.back() = bytes;
  has_messages = true;
  is_ended = true;
}

std::string percent_encoded(std::string_view message) {
  // Clients refuse long headers, and HTTP/2 a space at either end.
  constexpr std::size_t kBytesMax = 2048;
  message = message.substr(0, kBytesMax);
  std::string encoded;
  for (const char& c : message) {
    const bool is_at_edge = &c == &message.front() || &c == &message.back();
    if ((c > ' ' && c <= '~' && c != '%') || (c == ' ' && !is_at_edge)) {
      encoded += c;
    } else {
      encoded += '%' + to_hex({&c, 1});
    }
  }
  return encoded;
}

}  // namespace paxledger::etcd
