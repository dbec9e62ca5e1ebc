// The messages between clients and nodes, and among nodes. What a decoder accepts must survive a
// trip through the encoder.

#include "base/invariant.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/commands/refusal.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "disk/upkeep/peers/messages.hpp"
#include "fuzz/target.hpp"
#include "network/net/sockets/frame_meter.hpp"
#include "network/wire/client/client_codec.hpp"
#include "network/wire/peer/peer_messages.hpp"

namespace paxledger::fuzz {
namespace {

constexpr ClusterId kWireCluster{7};

template <class... Kinds>
void add_each_kind(std::vector<std::variant<Kinds...>>& messages) {
  (messages.emplace_back(Kinds{}), ...);
}

std::string request_packet(const wire::ClientRequest& request) {
  wire::RequestWriter writer(kWireCluster);
  invariant(writer.add(request), "one request fits into a packet");
  return writer.finish();
}

bool fuzz_requests(std::string_view input) {
  const SharedBytes frame = SharedBytes::copy_of(input);
  const auto packet = wire::decode_requests(frame, kWireCluster);
  if (!packet) return false;
  for (const wire::ClientRequest& request : packet->requests) {
    const std::string bytes = request_packet(request);
    const auto again = wire::decode_requests(SharedBytes(bytes), kWireCluster);
    invariant(again && again->requests.size() == 1, "an encoded request can be read");
    invariant(request_packet(again->requests.front()) == bytes, "a request survives encoding");
  }
  return !packet->requests.empty();
}

Seeds request_seeds() {
  const SharedBytes key = SharedBytes::copy_of("key");
  const kv::KeyRange range{"a", "b"};
  const kv::PastPlace place{Revision(3), "a"};
  kv::TransactionWriter read;
  read.then({kv::Step::Kind::get, {"key"}});
  const std::vector<wire::ClientRequest> requests{
      wire::ExecuteRequest{
          1, 500, SharedBytes(kv::encode_command({kv::Put{"k", "v"}, SessionId(1), Sequence(1)}))},
      wire::GetRequest{.key = key},
      wire::ScanRequest{.prefix = key, .after = key},
      wire::ChainRequest{.first = Height(1), .bytes_max = 100, .with_outcomes = true},
      wire::AdminRequest{.action = "status", .argument = "{}"},
      wire::ProveRequest{.from = key},
      wire::ViewRequest{.transaction = SharedBytes(read.encode()), .revision = Revision(2)},
      wire::HistoryRequest{.query = {range, place}},
      wire::WatchRequest{.query = {range, place}},
      wire::LeasesRequest{.query = {.keys_from = "a"}},
      wire::DiffRequest{
          .query = {.range = range, .since = {Revision(1)}, .user = "u", .from = place}},
      wire::MessagesRequest{.query = {.topic = "t",
                                      .kept_through = Revision(9),
                                      .only = {{Revision(2), Revision(4)}}}},
      wire::TopicsRequest{.query = {"t", "t"}}};
  invariant(requests.size() == std::variant_size_v<wire::ClientRequest>, "each kind has a seed");
  Seeds seeds;
  for (const wire::ClientRequest& request : requests) seeds.push_back(request_packet(request));
  return seeds;
}

std::string reply_packet(const wire::ClientReply& reply) {
  wire::ReplyWriter writer(kWireCluster, NodeId(1));
  invariant(writer.add(reply), "one reply fits into a packet");
  return writer.finish();
}

bool fuzz_replies(std::string_view input) {
  const auto packet = wire::decode_replies(SharedBytes::copy_of(input));
  if (!packet) return false;
  for (const wire::ClientReply& reply : packet->replies) {
    invariant(wire::decode_replies(SharedBytes(reply_packet(reply))).ok(),
              "an encoded reply can be read");
  }
  return true;
}

Seeds reply_seeds() {
  const SharedBytes bytes = SharedBytes::copy_of("bytes");
  const kv::PastPlace place{Revision(3), "a"};
  return {reply_packet(wire::ValueReply{.value = bytes}),
          reply_packet(wire::ValueReply{
              .code = ErrorCode::compare_failed, .message = "why", .reason = Reason::lock_lost}),
          reply_packet(wire::ScanReply{.items = {{bytes, bytes, Revision(1)}}}),
          reply_packet(wire::ChainReply{.blocks = {bytes}, .outcomes = std::vector{bytes}}),
          reply_packet(wire::HistoryReply{.page = {{{bytes, bytes, Revision(1)}}, place}}),
          reply_packet(wire::ChangesReply{.page = {bytes, place}})};
}

// The wire format passes these on as opaque values, and the client decodes them later.
bool fuzz_reply_values(std::string_view input) {
  const auto diff = kv::decode_diff_page(SharedBytes::copy_of(input));
  const bool is_diff = diff && kv::decode_rows(diff->body).ok();
  const bool is_watch = kv::decode_changes(input).ok();
  const bool is_leases = kv::decode_lease_page(input).ok();
  const bool is_topics = kv::decode_topic_page(input, true).ok();
  const bool is_messages = kv::decode_message_page(input).ok();
  (void)kv::Refusal::parse(input);
  return is_diff || is_watch || is_leases || is_topics || is_messages;
}

Seeds reply_value_seeds() {
  const kv::Entry entry{"key", "value", Revision(1), Revision(2), 2, LeaseId(3)};
  std::string changes;
  kv::append_change(changes, {.entry = entry, .previous = entry, .order = 1});
  const SharedBytes bytes = SharedBytes::copy_of("bytes");
  std::string rows;
  kv::append_row(rows,
                 {kv::Difference::Before{bytes}, {bytes, bytes, Revision(2), Revision(1), 2}});
  kv::MessagePageWriter messages;
  const kv::StoredMessage message{.value = "value"};
  messages.add("t", {Revision(1), 1}, {&message, 1});
  return {
      changes, std::string(messages.finish({Revision(2)}).view()),
      kv::encode_diff_page({Revision(1), Revision(2), kv::PastPlace(), SharedBytes(rows)}),
      kv::encode_lease_page({{{.id = LeaseId(1), .owner = "u", .key_count = 1, .keys = {"k"}}}}),
      kv::encode_topic_page({.topics = {{.name = "t", .groups = {{.name = "g"}}}}}, true)};
}

bool fuzz_peer_packet(std::string_view input) {
  const SharedBytes frame = SharedBytes::copy_of(input);
  const auto preamble = wire::decode_preamble(frame);
  const auto packet = wire::decode_packet(frame);
  if (!packet) return false;
  invariant(preamble && preamble->header == packet->header, "both decoders read the same header");
  for (const std::string& bytes : wire::encode_packets(packet->header, packet->messages)) {
    const auto again = wire::decode_packet(SharedBytes(bytes));
    invariant(again && wire::encode_packet(again->header, again->messages) == bytes,
              "messages survive encoding");
  }
  return true;
}

Seeds peer_packet_seeds() {
  const SharedBytes bytes = SharedBytes::copy_of("bytes");
  const paxos::Ballot ballot{Epoch(1), Round(2), NodeId(3)};
  std::vector<paxos::Message> messages{
      paxos::Promise{.first = Slot(1),
                     .through = Slot(4),
                     .accepted = {{Slot(1), ballot, bytes}, {Slot(3), ballot, bytes}}},
      paxos::Blocks{Height(1), {bytes, bytes}}};
  add_each_kind(messages);
  const wire::PeerHeader header{kWireCluster, NodeId(1), NodeId(2), Incarnation(3), 4};
  Seeds seeds;
  for (const paxos::Message& message : messages)
    seeds.push_back(wire::encode_packet(header, {&message, 1}));
  return seeds;
}

bool fuzz_upkeep_message(std::string_view input) {
  const upkeep::Message message = upkeep::decode_message(input);
  const SharedBytes bytes = upkeep::encode_message(message);
  invariant(upkeep::encode_message(upkeep::decode_message(bytes.view())) == bytes,
            "a message survives encoding");
  return bytes.view() == input;
}

Seeds upkeep_message_seeds() {
  std::vector<upkeep::Message> messages{
      upkeep::Holdings{.gaps = {{.heights = {Height(2), Height(5)}}}},
      upkeep::OldBlocks{Height(1), {SharedBytes::copy_of("block")}},
      upkeep::AskValues{Height(1), {{"key", Revision(2)}}},
      upkeep::OldValues{{{.bytes = "value"}}}};
  add_each_kind(messages);
  Seeds seeds;
  for (const upkeep::Message& message : messages)
    seeds.emplace_back(upkeep::encode_message(message).view());
  return seeds;
}

bool fuzz_zmtp_stream(std::string_view input) {
  constexpr std::size_t kFrameBytesMax = 1000;
  net::FrameMeter at_once(kFrameBytesMax);
  if (!at_once.feed(input)) return false;
  net::FrameMeter bytewise(kFrameBytesMax);
  for (const char& byte : input) invariant(bytewise.feed({&byte, 1}), "each part is accepted too");
  invariant(bytewise.held() == at_once.held(), "it does not matter how TCP divides the bytes");
  return true;
}

Seeds zmtp_stream_seeds() {
  using namespace std::string_literals;
  Seeds seeds;
  for (const char* const mechanism : {"NULL", "CURVE"}) {
    std::string greeting = "\xff\0\0\0\0\0\0\0\1\x7f\3\1"s + mechanism;
    greeting.resize(64);
    seeds.push_back(greeting + "\4\6\5READY" + "\0\2hi"s + "\2\0\0\0\0\0\0\0\4long"s);
  }
  return seeds;
}

}  // namespace

Targets wire_targets() {
  return {{"client_requests", fuzz_requests, request_seeds},
          {"client_replies", fuzz_replies, reply_seeds},
          {"reply_values", fuzz_reply_values, reply_value_seeds},
          {"peer_packet", fuzz_peer_packet, peer_packet_seeds},
          {"upkeep_message", fuzz_upkeep_message, upkeep_message_seeds},
          {"zmtp_stream", fuzz_zmtp_stream, zmtp_stream_seeds}};
}

}  // namespace paxledger::fuzz
