// Whatever decodes, as protobuf or as JSON, must be the same request after a trip through each
// form.
#include <cstdint>

#include "base/invariant.hpp"
#include "etcd/api/codec.hpp"
#include "etcd/api/methods.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace paxledger;
  using namespace paxledger::etcd;
  if (size == 0) return 0;
  const auto method = static_cast<Method>(data[0] / 2 % kMethodCount);
  const std::string_view input(reinterpret_cast<const char*>(data) + 1, size - 1);
  Request request = empty_request(method);
  const Decoded decoded = (data[0] % 2 == 0 ? decode_protobuf : decode_json)(input, request);
  if (!decoded.status.ok()) {
    invariant(!decoded.status.message.empty(), "an error says what happened");
    return 0;
  }

  std::string bytes;
  std::string json;
  append_protobuf(bytes, request);
  append_json(json, request);
  invariant(bytes.size() == protobuf_size(request), "the size is exact");
  invariant(json.find('\n') == std::string::npos, "JSON is one line");
  for (const bool is_json : {false, true}) {
    Request copy = empty_request(method);
    const Decoded again = is_json ? decode_json(json, copy) : decode_protobuf(bytes, copy);
    std::string copied;
    append_protobuf(copied, copy);
    invariant(again.status.ok() && copied == bytes, "a request survives encoding");
  }
  return 0;
}
