// The answers of an etcd, as the mirror decodes them.
#include "etcd/api/codec.hpp"
#include "etcd/api/protobuf_decoder.hpp"
#include "fuzz/target.hpp"

namespace paxledger::fuzz {
namespace {

// A TxnResponse has every form of field: nested, repeated, optional and alternative ones.
bool fuzz_etcd_answer(std::string_view input) {
  etcd::TxnResponse answer;
  return etcd::decode_response(input, answer);
}

Seeds etcd_answer_seeds() {
  const etcd::KeyValue entry{"k", 2, 3, 2, "v", 7};
  etcd::TxnResponse answer{.succeeded = true};
  answer.responses.push_back({etcd::RangeResponse{.kvs = {entry}}});
  answer.responses.push_back({etcd::PutResponse{.prev_kv = entry}});
  answer.responses.push_back({answer});
  std::string seed;
  etcd::append_protobuf(seed, etcd::Response(answer));
  return {seed};
}

}  // namespace

Targets etcd_answer_targets() {
  return {{"etcd_answer", fuzz_etcd_answer, etcd_answer_seeds}};
}

}  // namespace paxledger::fuzz
