// Requests: RequestWriter and decode_requests.
#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "base/try.hpp"
#include "core/kv/commands/command.hpp"
#include "network/wire/client/client_codec.hpp"
#include "network/wire/client/field_codec.hpp"
#include "network/wire/pack.hpp"

namespace paxledger::wire {

namespace {

constexpr std::size_t kCommandBytesMax =
    kv::kCommandHeaderBytes + kv::kKeyBytesMax + kv::kValueBytesMax;
constexpr std::uint32_t kScanCountMax = 4096;
constexpr std::size_t kRequestItemsMax = 16;  // more fields than any request has

void put_request(auto& out, const ClientRequest& request) {
  FieldWriter writer(out);
  std::visit([&writer](const auto& m) { writer.message(kRequestTable, m, m.id, m.budget_ms); },
             request);
}

// Each check says what is wrong with a request that is well-formed.
std::optional<Error> check_key(const SharedBytes& key, bool may_be_empty) {
  if (key.empty() && !may_be_empty) return Error{ErrorCode::bad_request, "the key is empty"};
  if (key.size() > kv::kKeyBytesMax) {
    return Error{ErrorCode::too_large, "the key has " + std::to_string(key.size()) +
                                           " bytes; the limit is " +
                                           std::to_string(kv::kKeyBytesMax)};
  }
  return std::nullopt;
}
std::optional<Error> check(const ExecuteRequest& m) {
  if (m.command.size() <= kCommandBytesMax) return std::nullopt;
  return Error{ErrorCode::too_large, "the command has " + std::to_string(m.command.size()) +
                                         " bytes; the limit is " +
                                         std::to_string(kCommandBytesMax)};
}
std::optional<Error> check(const GetRequest& m) {
  return check_key(m.key, false);
}
std::optional<Error> check_count(std::uint32_t count_max) {
  if (count_max >= 1 && count_max <= kScanCountMax) return std::nullopt;
  return Error{ErrorCode::bad_request, "count_max is " + std::to_string(count_max) +
                                           "; expected 1 to " + std::to_string(kScanCountMax)};
}
std::optional<Error> check_bounds(const kv::KeyRange& range,
                                  const std::optional<kv::PastPlace>& from) {
  const std::size_t longest =
      std::max({range.from.size(), range.to.size(), from ? from->key.size() : 0});
  if (longest <= kv::kKeyBytesMax + 1) return std::nullopt;
  return Error{ErrorCode::too_large, "a bound of the range is longer than any key"};
}
std::optional<Error> check(const ScanRequest& m) {
  if (auto wrong = check_key(m.prefix, true)) return wrong;
  if (auto wrong = check_key(m.after, true)) return wrong;
  return check_count(m.count_max);
}
std::optional<Error> check(const ProveRequest& m) {
  // The range of one key ends with that key and a zero byte.
  if (std::max(m.from.size(), m.to.size()) > kv::kKeyBytesMax + 1) {
    return Error{ErrorCode::too_large, "a bound of the range is longer than any key"};
  }
  if (m.to.empty() || m.from.view() < m.to.view()) return std::nullopt;
  return Error{ErrorCode::bad_request, "the range is empty"};
}
std::optional<Error> check(const ViewRequest& m) {
  RETURN_IF_ERROR(kv::check_transaction(m.transaction.view()));
  if (kv::only_reads(kv::Transaction{m.transaction.view()})) return std::nullopt;
  return Error{ErrorCode::bad_request, "a view cannot write"};
}
std::optional<Error> check(const HistoryRequest& m) {
  const auto& [range, from, time, after, count_max, is_lookup] = m.query;
  if (auto wrong = check_bounds(range, from)) return wrong;
  if (is_lookup && (range.from.empty() || !range.is_one_key())) {
    return Error{ErrorCode::bad_request, "a lookup is for one key"};
  }
  return check_count(count_max);
}
std::optional<Error> check(const WatchRequest& m) {
  if (m.query.from && m.query.from->revision == Revision(0))
    return Error{ErrorCode::bad_request, "the first revision is 1"};
  const std::string& group = m.query.range.from;
  if (m.is_turn && (kv::group_of(group).empty() ||
                    m.query.range != kv::KeyRange::of_prefix(kv::GroupKeys::of(group).prefix)))
    return Error{ErrorCode::bad_request, "a turn needs the range of a group"};
  return check_bounds(m.query.range, m.query.from);
}
std::optional<Error> check(const LeasesRequest& m) {
  if (auto error = check_bounds({m.query.keys_from, {}}, {})) return error;
  return check_count(m.query.count_max);
}
std::optional<Error> check(const TopicsRequest& m) {
  return check_bounds({m.query.prefix, m.query.from}, {});
}
std::optional<Error> check(const MessagesRequest& m) {
  RETURN_IF_ERROR(m.query.check());
  return std::nullopt;
}
std::optional<Error> check(const DiffRequest& m) {
  if (m.query.user && m.query.user->size() > kv::kKeyBytesMax)
    return Error{ErrorCode::too_large, "the name of the user is too long"};
  return check_bounds(m.query.range, m.query.from);
}
std::optional<Error> check(const ChainRequest& /*m*/) {
  return std::nullopt;
}
std::optional<Error> check(const AdminRequest& /*m*/) {
  return std::nullopt;
}

ClientRequest get_request(Unpacker& in) {
  const MessageHead head{.items = in.array(kRequestItemsMax),
                         .kind = in.integer<std::uint8_t>(),
                         .id = in.number(),
                         .budget_ms = in.integer<std::uint32_t>()};
  if (in.failed()) return ExecuteRequest{};
  return FieldReader<ClientRequest>(in).message(kRequestTable, head);
}

// The id of the request that begins at the reader's place, or 0. Moves the reader.
std::uint64_t read_id(Unpacker& in) {
  in.array();
  in.skip();
  const std::uint64_t id = in.number();
  return in.failed() ? 0 : id;
}

// Answers the request that begins at `start` and could not be read, and skips it if it is
// at least msgpack. Leaves the reader failed otherwise.
void refuse_unreadable(Unpacker& in, std::size_t start, RequestPacket& packet) {
  const Error error = in.error();
  packet.defect = Defect::malformed;
  in.rewind(start);
  const std::uint64_t id = read_id(in);
  packet.refusals.push_back(ValueReply::of(error, id));
  in.rewind(start);
  in.skip();
}

// Turns every request into a refusal.
void refuse_all(RequestPacket& packet, Defect defect, const std::string& message) {
  packet.defect = defect;
  for (const auto& request : packet.requests) {
    packet.refusals.push_back(ValueReply::of({ErrorCode::bad_request, message}, id_of(request)));
  }
  packet.requests.clear();
  if (packet.refusals.empty()) {
    packet.refusals.push_back(ValueReply::of({ErrorCode::bad_request, message}, 0));
  }
}

}  // namespace

bool PacketWriter::make_room(std::size_t items, std::size_t bytes) {
  if (empty()) {
    Packer out(packet_);
    const auto list = [this](Packer&) { count_at_ = begin_counted_array(packet_); };
    if (node_) {
      pack_array(out, kClientProtocolVersion, cluster_, *node_, list);
    } else {
      pack_array(out, kClientProtocolVersion, cluster_, list);
    }
  } else if (packet_.size() + bytes > kClientPacketBytesGoal ||
             count_ + items > kClientPacketItemsMax) {
    return false;
  }
  packet_.reserve(packet_.size() + bytes);
  count_ += items;
  return true;
}

std::string PacketWriter::finish() {
  if (empty()) make_room(0, 0);
  end_counted_array(packet_, count_at_, std::exchange(count_, 0));
  return std::exchange(packet_, {});
}

bool RequestWriter::add(const ClientRequest& request) {
  SizeBound bound;
  put_request(bound, request);
  if (!make_room(1, bound.size)) return false;
  Packer out(packet_);
  put_request(out, request);
  return true;
}

Result<RequestPacket> decode_requests(const SharedBytes& frame, ClusterId own) {
  RequestPacket packet;
  Unpacker in(frame);
  const std::size_t items = in.array(kRequestItemsMax);
  const std::uint64_t version = in.number();
  if (in.failed()) return in.error();
  if (version != kClientProtocolVersion) {
    refuse_all(packet, Defect::other_version,
               "protocol version " + std::to_string(version) + " is not spoken here; expected " +
                   std::to_string(kClientProtocolVersion));
    return packet;
  }
  if (items != 3) in.fail("a packet of 3 items");
  const auto cluster = in.id<ClusterId>();
  const std::size_t count = in.array(kClientPacketItemsMax);
  packet.names_cluster = cluster != kAnyCluster;
  packet.requests.reserve(count);
  for (std::size_t i = 0; i < count && !in.failed(); ++i) {
    const std::size_t start = in.offset();
    ClientRequest request = get_request(in);
    if (in.failed()) {
      refuse_unreadable(in, start, packet);
      continue;
    }
    if (auto wrong = std::visit([](const auto& m) { return check(m); }, request)) {
      packet.refusals.push_back(ValueReply::of(*wrong, id_of(request)));
      continue;
    }
    packet.requests.push_back(std::move(request));
  }
  in.end();
  if (in.failed()) {
    refuse_all(packet, Defect::malformed, in.error().message);
  } else if (cluster != kAnyCluster && cluster != own) {
    refuse_all(packet, Defect::other_cluster,
               "meant for cluster " + std::to_string(cluster.value()) + "; this is a node of " +
                   std::to_string(own.value()));
  }
  return packet;
}

std::uint64_t id_of(const ClientRequest& request) {
  return std::visit([](const auto& m) { return m.id; }, request);
}

}  // namespace paxledger::wire
