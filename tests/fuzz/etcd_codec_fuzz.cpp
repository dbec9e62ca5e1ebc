// Whatever decodes, as protobuf or as JSON, must be the same request after a trip through each
// form.
#include <cstdint>

#include "base/invariant.hpp"
#include "etcd/api/codec.hpp"
#include "etcd/api/methods.hpp"
#include "fuzz/target.hpp"

namespace paxledger::etcd {
namespace {

// The first byte selects the method and the form.
bool fuzz_codec(std::string_view input) {
  if (input.empty()) return false;
  const auto selector = static_cast<std::uint8_t>(input.front());
  const auto method = static_cast<Method>(selector / 2 % kMethodCount);
  input.remove_prefix(1);
  Request request = empty_request(method);
  const Decoded decoded = (selector % 2 == 0 ? decode_protobuf : decode_json)(input, request);
  if (!decoded.status.ok()) {
    invariant(!decoded.status.message.empty(), "an error says what happened");
    return false;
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
  return true;
}

fuzz::Seeds codec_seeds() {
  std::vector<std::pair<Method, std::string>> requests{
      {Method::range, R"({"key":"YQ==","range_end":"Yg==","limit":"5","sort_order":"DESCEND"})"},
      {Method::put, R"({"key":"YQ==","value":"MQ==","prevKv":true,"lease":7})"},
      {Method::txn, R"({"compare":[{"key":"YQ==","target":"MOD","mod_revision":"2"}],)"
                    R"("success":[{"request_txn":{"failure":[{"request_put":{"key":"YQ=="}}]}}]})"},
      {Method::watch, R"({"create_request":{"key":"YQ==","filters":["NOPUT"]}})"}};
  for (std::size_t i = 0; i < kMethodCount; ++i)
    requests.emplace_back(static_cast<Method>(i), "{}");
  fuzz::Seeds seeds;
  for (const auto& [method, json] : requests) {
    const int selector = 2 * static_cast<int>(method);
    seeds.push_back(static_cast<char>(selector + 1) + json);
    Request request = empty_request(method);
    (void)decode_json(json, request);
    append_protobuf(seeds.emplace_back(1, static_cast<char>(selector)), request);
  }
  return seeds;
}

}  // namespace
}  // namespace paxledger::etcd

namespace paxledger::fuzz {

Targets etcd_codec_targets() {
  return {{"etcd_codec", etcd::fuzz_codec, etcd::codec_seeds}};
}

}  // namespace paxledger::fuzz
