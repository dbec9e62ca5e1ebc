// Requests: RequestWriter and decode_requests.
#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "base/try.hpp"
#include "kv/commands/command.hpp"
#include "wire/client/client_codec.hpp"
#include "wire/client/client_kinds.hpp"
#include "wire/client/client_place.hpp"
#include "wire/pack.hpp"

namespace paxledger::wire {

namespace {

constexpr std::size_t kCommandBytesMax =
    kv::kCommandHeaderBytes + kv::kKeyBytesMax + kv::kValueBytesMax;
constexpr std::uint32_t kScanCountMax = 4096;
constexpr std::size_t kRequestItemsMax = 16;  // more fields than any request has

void put(auto& out, const ExecuteRequest& m) {
  pack_array(out, RequestKind::execute, m.id, m.budget_ms, m.command);
}
void put(auto& out, const GetRequest& m) {
  pack_array(out, RequestKind::get, m.id, m.budget_ms, m.consistency, m.key);
}
void put(auto& out, const ScanRequest& m) {
  pack_array(out, RequestKind::scan, m.id, m.budget_ms, m.consistency, m.prefix, m.after,
             m.count_max, m.at);
}
void put(auto& out, const ProveRequest& m) {
  pack_array(out, RequestKind::prove, m.id, m.budget_ms, m.from, m.to, m.known, m.at);
}
void put(auto& out, const ChainRequest& m) {
  pack_array(out, m.with_outcomes ? RequestKind::chain_with_outcomes : RequestKind::chain, m.id,
             m.budget_ms, m.first, m.bytes_max);
}
void put(auto& out, const ViewRequest& m) {
  pack_array(out, RequestKind::view, m.id, m.budget_ms, m.consistency, m.transaction, m.revision,
             m.is_page);
}
void put(auto& out, const HistoryRequest& m) {
  pack_array(out, RequestKind::history, m.id, m.budget_ms, m.query.range.from, m.query.range.to,
             packed(m.query.from), m.query.time, m.query.after, m.query.count_max,
             m.query.is_lookup);
}
void put(auto& out, const WatchRequest& m) {
  pack_array(out, m.is_turn ? RequestKind::turn : RequestKind::watch, m.id, m.budget_ms,
             m.query.range.from, m.query.range.to, packed(m.query.from), m.query.previous,
             m.wait_ms);
}
void put(auto& out, const LeasesRequest& m) {
  if (!m.query.keys_from.empty()) {
    pack_array(out, RequestKind::lease_keys, m.id, m.budget_ms, m.query.first, m.query.count_max,
               m.query.keys_max, m.query.keys_from);
    return;
  }
  pack_array(out, RequestKind::leases, m.id, m.budget_ms, m.query.first, m.query.count_max,
             m.query.keys_max);
}
void put(auto& out, const TopicsRequest& m) {
  pack_array(out, RequestKind::topics, m.id, m.budget_ms, m.query.prefix, m.query.from);
}
void put(auto& out, const DiffRequest& m) {
  pack_array(out, RequestKind::diff, m.id, m.budget_ms, kv::encode_diff_query(m.query));
}
void put(auto& out, const AdminRequest& m) {
  pack_array(out, RequestKind::admin, m.id, m.budget_ms, Text{m.action}, Text{m.argument});
}

std::optional<std::uint64_t> get_optional(Unpacker& in) {
  if (in.array(1) == 0) return std::nullopt;
  return in.number();
}

kv::PastQuery get_past_query(Unpacker& in) {
  kv::PastQuery query{{std::string(in.bytes_view()), std::string(in.bytes_view())}, get_place(in)};
  if (const auto time = get_optional(in)) query.time = Timestamp(*time);
  query.after = in.position<Revision>();
  query.count_max = in.integer<std::uint32_t>();
  query.is_lookup = in.boolean();
  return query;
}

kv::ChangeQuery get_change_query(Unpacker& in) {
  return {
      {std::string(in.bytes_view()), std::string(in.bytes_view())}, get_place(in), in.boolean()};
}

kv::Consistency get_consistency(Unpacker& in) {
  return static_cast<kv::Consistency>(
      in.number(static_cast<std::uint64_t>(kv::Consistency::local)));
}

// What is wrong with a request that is well-formed.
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
  const std::size_t items = in.array(kRequestItemsMax);
  const auto kind = static_cast<RequestKind>(in.integer<std::uint8_t>());
  const std::uint64_t id = in.number();
  const auto budget_ms = in.integer<std::uint32_t>();
  const auto arity = [&](std::size_t fields) {
    if (items != 3 + fields) in.fail("as many fields as a request of this kind has");
  };
  if (in.failed()) return ExecuteRequest{};
  switch (kind) {
    case RequestKind::execute:
      arity(1);
      return ExecuteRequest{id, budget_ms, in.bytes()};
    case RequestKind::get:
      arity(2);
      return GetRequest{id, budget_ms, get_consistency(in), in.bytes()};
    case RequestKind::scan:
      arity(5);
      return ScanRequest{id,
                         budget_ms,
                         get_consistency(in),
                         in.bytes(),
                         in.bytes(),
                         in.integer<std::uint32_t>(),
                         in.position<Height>()};
    case RequestKind::prove:
      arity(4);
      return ProveRequest{
          id, budget_ms, in.bytes(), in.bytes(), in.position<Height>(), in.position<Height>()};
    case RequestKind::view: {
      arity(4);
      ViewRequest m{id, budget_ms, get_consistency(in), in.bytes()};
      if (const auto revision = get_optional(in)) m.revision = Revision(*revision);
      m.is_page = in.boolean();
      return m;
    }
    case RequestKind::history:
      arity(7);
      return HistoryRequest{id, budget_ms, get_past_query(in)};
    case RequestKind::topics:
      arity(2);
      return TopicsRequest{
          id, budget_ms, {std::string(in.bytes_view()), std::string(in.bytes_view())}};
    case RequestKind::watch:
    case RequestKind::turn:
      arity(5);
      return WatchRequest{id, budget_ms, get_change_query(in), in.integer<std::uint32_t>(),
                          kind == RequestKind::turn};
    case RequestKind::leases:
      arity(3);
      return LeasesRequest{
          id,
          budget_ms,
          {in.id<LeaseId>(), in.integer<std::uint32_t>(), in.integer<std::uint32_t>()}};
    case RequestKind::lease_keys: {
      arity(4);
      kv::LeaseQuery query{in.id<LeaseId>(), in.integer<std::uint32_t>(),
                           in.integer<std::uint32_t>(), std::string(in.bytes_view())};
      if (query.keys_from.empty()) in.fail("the first key to name");
      return LeasesRequest{id, budget_ms, std::move(query)};
    }
    case RequestKind::diff: {
      arity(1);
      auto query = kv::decode_diff_query(in.bytes_view());
      if (!query) in.fail("a question about changes");
      return DiffRequest{id, budget_ms, query ? std::move(*query) : kv::DiffQuery()};
    }
    case RequestKind::chain:
    case RequestKind::chain_with_outcomes:
      arity(2);
      return ChainRequest{id, in.position<Height>(),
                          std::min<std::uint32_t>(in.integer<std::uint32_t>(), kChainReplyBytesMax),
                          budget_ms, kind == RequestKind::chain_with_outcomes};
    case RequestKind::admin:
      arity(2);
      return AdminRequest{id, budget_ms, in.text(kAdminActionBytesMax),
                          in.text(kAdminArgumentBytesMax)};
  }
  in.fail("a known kind of request");
  return ExecuteRequest{};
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
    node_ ? pack_array(out, kClientProtocolVersion, cluster_, *node_, list)
          : pack_array(out, kClientProtocolVersion, cluster_, list);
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
  std::visit([&bound](const auto& m) { put(bound, m); }, request);
  if (!make_room(1, bound.size)) return false;
  Packer out(packet_);
  std::visit([&out](const auto& m) { put(out, m); }, request);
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
