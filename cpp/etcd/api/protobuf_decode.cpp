#include "etcd/api/codec.hpp"
#include "etcd/api/protobuf_decoder.hpp"

namespace paxledger::etcd {
namespace {

Decoded unmarshalling_error(std::string_view reason) {
  return {{Code::internal, "grpc: error unmarshalling request: " + std::string(reason)}};
}

}  // namespace

Event EncodedEvent::decode() const {
  Event event;
  ProtobufDecoder(kDepthMax, kElementsMax).read_message(bytes(), event);
  return event;
}

Decoded decode_protobuf(std::string_view bytes, Request& request) {
  ProtobufDecoder decoder(kDepthMax, kElementsMax);
  std::visit([&](auto& message) { decoder.read_message(bytes, message); }, request);
  if (decoder.fault() == ProtobufDecoder::Fault::malformed) {
    return unmarshalling_error("proto: cannot parse invalid wire-format data");
  }
  if (decoder.fault() == ProtobufDecoder::Fault::too_complex) return {too_complex(request)};
  if (decoder.has_invalid_text()) return unmarshalling_error("string field contains invalid UTF-8");
  return {{}, decoder.elements()};
}

}  // namespace paxledger::etcd
