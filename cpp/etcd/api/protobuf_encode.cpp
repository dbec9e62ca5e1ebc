#include "etcd/api/codec.hpp"
#include "etcd/api/protobuf_encoder.hpp"

namespace paxledger::etcd {
namespace {

std::size_t variant_size(const auto& variant) {
  return std::visit([](const auto& message) { return message_size(message); }, variant);
}

void append_variant(std::string& out, const auto& variant) {
  std::visit([&out](const auto& message) { append_message(out, message); }, variant);
}

}  // namespace

EncodedEvent::EncodedEvent(const Event& event) : bytes_(encode_message(event)) {}

std::size_t encoded_size(const KeyValue& message) {
  return message_size(message);
}
std::size_t protobuf_size(const Request& request) {
  return variant_size(request);
}
std::size_t protobuf_size(const Response& response) {
  return variant_size(response);
}
void append_protobuf(std::string& out, const Request& request) {
  append_variant(out, request);
}
void append_protobuf(std::string& out, const Response& response) {
  append_variant(out, response);
}

}  // namespace paxledger::etcd
