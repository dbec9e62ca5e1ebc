#include "servers/etcd/server/message_reader.hpp"

#include <algorithm>
#include <utility>

namespace paxledger::etcd {

Status message_too_large(std::size_t bytes, std::size_t bytes_max) {
  return {Code::resource_exhausted, "grpc: received message larger than max (" +
                                        std::to_string(bytes) + " vs. " +
                                        std::to_string(bytes_max) + ")"};
}

MessageReader::Next MessageReader::next(bool is_at_end) {
  Next found;
  if (framing_ == Framing::grpc) {
    found = next_grpc();
  } else {
    if (framing_ == Framing::json_stream) {
      found = next_json_object();
    } else {
      scanned_ = bytes_.view().size();
      if (is_at_end) found.message = bytes_.view();
    }
    const std::size_t text_max = bytes_max_ + bytes_max_ / 2;
    if (scanned_ > text_max) return {.status = message_too_large(scanned_, text_max)};
  }
  if (is_at_end && !found.message && found.status.ok() && !bytes_.empty()) {
    found.status = {framing_ == Framing::grpc ? Code::internal : Code::invalid_argument,
                    "unexpected EOF"};
  }
  return found;
}

void MessageReader::pop() {
  bytes_.take(std::exchange(scanned_, 0));
}

MessageReader::Next MessageReader::next_grpc() {
  const std::string_view bytes = bytes_.view();
  if (bytes.size() < kGrpcPrefixBytes) return {};
  if (bytes[0] != 0) {
    return {.status = {Code::unimplemented, "grpc: compressed messages are not supported"}};
  }
  std::size_t size = 0;
  for (const char byte : bytes.substr(1, 4)) size = size << 8U | static_cast<unsigned char>(byte);
  if (size > bytes_max_) return {.status = message_too_large(size, bytes_max_)};
  if (bytes.size() < kGrpcPrefixBytes + size) return {};
  scanned_ = kGrpcPrefixBytes + size;
  return {bytes.substr(kGrpcPrefixBytes, size)};
}

// Only finds the closing brace. The decoder checks the syntax.
MessageReader::Next MessageReader::next_json_object() {
  if (scanned_ == 0) {
    bytes_.take(std::min(bytes_.view().find_first_not_of(" \t\r\n"), bytes_.view().size()));
  }
  const std::string_view bytes = bytes_.view();
  if (!bytes.empty() && bytes[0] != '{') {
    return {.status = {Code::invalid_argument, "proto: a request must be a JSON object"}};
  }
  while (scanned_ < bytes.size()) {
    const char c = bytes[scanned_++];
    if (std::exchange(is_escaped_, false)) continue;
    if (c == '"') {
      is_in_string_ = !is_in_string_;
    } else if (is_in_string_) {
      is_escaped_ = c == '\\';
    } else if (c == '{') {
      ++depth_;
    } else if (c == '}' && --depth_ == 0) {
      return {bytes.substr(0, scanned_)};
    }
  }
  return {};
}

}  // namespace paxledger::etcd
