// Requests: RequestWriter and decode_requests.
#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "kv/commands/command.hpp"
#include "wire/client/client_codec.hpp"
#include "wire/client/client_history.hpp"
#include "wire/client/client_kinds.hpp"
#include "wire/pack.hpp"

namespace paxledger::wire {

namespace {

constexpr std::size_t kRequestFixedBytes = 64;  // at most, beside its bytes and texts
constexpr std::size_t kCommandBytesMax =
    kv::kCommandHeaderBytes + kv::kKeyBytesMax + kv::kValueBytesMax;
constexpr std::uint32_t kScanCountMax = 4096;
constexpr std::size_t kRequestItemsMax = 16;  // more fields than any request has

void begin(Packer& out, RequestKind kind, std::size_t fields, std::uint64_t id,
           std::uint32_t budget_ms) {
  out.array(3 + fields);
  out.number(static_cast<std::uint64_t>(kind));
  out.number(id);
  out.number(budget_ms);
}

void put(Packer& out, const ExecuteRequest& m) {
  begin(out, RequestKind::execute, 1, m.id, m.budget_ms);
  out.bytes(m.command.view());
}
void put(Packer& out, const GetRequest& m) {
  begin(out, RequestKind::get, 2, m.id, m.budget_ms);
  out.number(static_cast<std::uint64_t>(m.consistency));
  out.bytes(m.key.view());
}
void put(Packer& out, const ScanRequest& m) {
  begin(out, RequestKind::scan, 5, m.id, m.budget_ms);
  out.number(static_cast<std::uint64_t>(m.consistency));
  out.bytes(m.prefix.view());
  out.bytes(m.after.view());
  out.number(m.count_max);
  out.id(m.at);
}
void put(Packer& out, const ProveRequest& m) {
  begin(out, RequestKind::prove, 4, m.id, m.budget_ms);
  out.bytes(m.from.view());
  out.bytes(m.to.view());
  out.id(m.known);
  out.id(m.at);
}
void put(Packer& out, const ChainRequest& m) {
  begin(out, m.with_outcomes ? RequestKind::chain_with_outcomes : RequestKind::chain, 2, m.id,
        m.budget_ms);
  out.id(m.first);
  out.number(m.bytes_max);
}
void put(Packer& out, const ViewRequest& m) {
  begin(out, RequestKind::view, 4, m.id, m.budget_ms);
  out.number(static_cast<std::uint64_t>(m.consistency));
  out.bytes(m.transaction.view());
  put_optional(out, m.revision ? std::optional(m.revision->value()) : std::nullopt);
  out.boolean(m.is_page);
}
void put(Packer& out, const HistoryRequest& m) {
  begin(out, RequestKind::history, kPastQueryFields, m.id, m.budget_ms);
  wire::put(out, m.query);
}
void put(Packer& out, const WatchRequest& m) {
  begin(out, RequestKind::watch, kChangeQueryFields + 1, m.id, m.budget_ms);
  wire::put(out, m.query);
  out.number(m.wait_ms);
}
void put(Packer& out, const LeasesRequest& m) {
  begin(out, RequestKind::leases, 3, m.id, m.budget_ms);
  out.id(m.query.first);
  out.number(m.query.count_max);
  out.number(m.query.keys_max);
}
void put(Packer& out, const AdminRequest& m) {
  begin(out, RequestKind::admin, 2, m.id, m.budget_ms);
  out.text(m.action);
  out.text(m.argument);
}

std::size_t size_bound(const ExecuteRequest& m) {
  return kRequestFixedBytes + m.command.size();
}
std::size_t size_bound(const GetRequest& m) {
  return kRequestFixedBytes + m.key.size();
}
std::size_t size_bound(const ScanRequest& m) {
  return kRequestFixedBytes + m.prefix.size() + m.after.size();
}
std::size_t size_bound(const ProveRequest& m) {
  return kRequestFixedBytes + m.from.size() + m.to.size();
}
std::size_t size_bound(const ChainRequest& /*m*/) {
  return kRequestFixedBytes;
}
std::size_t size_bound(const ViewRequest& m) {
  return kRequestFixedBytes + m.transaction.size();
}
std::size_t size_bound(const HistoryRequest& m) {
  return 2 * kRequestFixedBytes + m.query.range.from.size() + m.query.range.to.size() +
         (m.query.from ? m.query.from->key.size() : 0);
}
std::size_t size_bound(const WatchRequest& m) {
  return kRequestFixedBytes + m.query.range.from.size() + m.query.range.to.size() +
         (m.query.from ? m.query.from->key.size() : 0);
}
std::size_t size_bound(const LeasesRequest& /*m*/) {
  return kRequestFixedBytes;
}
std::size_t size_bound(const AdminRequest& m) {
  return kRequestFixedBytes + m.action.size() + m.argument.size();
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
  if (auto checked = kv::check_transaction(m.transaction.view()); !checked) return checked.error();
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
  return check_bounds(m.query.range, m.query.from);
}
std::optional<Error> check(const LeasesRequest& m) {
  return check_count(m.query.count_max);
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
      arity(kPastQueryFields);
      return HistoryRequest{id, budget_ms, get_past_query(in)};
    case RequestKind::watch:
      arity(kChangeQueryFields + 1);
      return WatchRequest{id, budget_ms, get_change_query(in), in.integer<std::uint32_t>()};
    case RequestKind::leases:
      arity(3);
      return LeasesRequest{
          id,
          budget_ms,
          {in.id<LeaseId>(), in.integer<std::uint32_t>(), in.integer<std::uint32_t>()}};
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

RequestWriter::RequestWriter(ClusterId cluster) : cluster_(cluster) {
  begin();
}

void RequestWriter::begin() {
  packet_.clear();
  count_ = 0;
  Packer out(packet_);
  out.array(3);
  out.number(kClientProtocolVersion);
  out.id(cluster_);
  count_at_ = begin_counted_array(packet_);
}

bool RequestWriter::add(const ClientRequest& request) {
  const std::size_t bound = std::visit([](const auto& m) { return size_bound(m); }, request);
  const bool past_goal = packet_.size() + bound > kClientPacketBytesGoal;
  if (!empty() && (past_goal || count_ == kClientPacketItemsMax)) return false;
  packet_.reserve(packet_.size() + bound);
  Packer out(packet_);
  std::visit([&out](const auto& m) { put(out, m); }, request);
  ++count_;
  return true;
}

std::string RequestWriter::finish() {
  end_counted_array(packet_, count_at_, count_);
  std::string packet = std::move(packet_);
  begin();
  return packet;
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
