#include "etcd/client/client.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <deque>
#include <thread>
#include <utility>

#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "etcd/api/protobuf_decoder.hpp"
#include "etcd/api/protobuf_encoder.hpp"
#include "etcd/client/errors.hpp"
#include "etcd/client/scan_pages.hpp"

namespace paxledger::etcd {
namespace {

constexpr Duration kShortWait = std::chrono::seconds(5);
constexpr Duration kLongWait = std::chrono::seconds(20);
constexpr std::string_view kRangePath = "/etcdserverpb.KV/Range";
constexpr std::string_view kTimeToLivePath = "/etcdserverpb.Lease/LeaseTimeToLive";

// As the first key, a zero byte stands for the start of all keys, and as the last for their end.
std::string bound_of(const std::string& key) {
  return key.empty() ? std::string(1, '\0') : key;
}

Revision as_revision(std::int64_t number) {
  return Revision(static_cast<std::uint64_t>(number));
}

// The password is the first line, with any spaces that it has.
Result<std::string> read_password(const config::EtcdAccess& access) {
  if (access.password_file.empty()) return access.password;
  const auto bytes = os::read_whole_file(access.password_file);
  if (!bytes) return Error{ErrorCode::configuration, bytes.error().message};
  return split(os::TextDecoder().add(*bytes, true), '\n').front();
}

// Tells whether another member may succeed.
bool is_of_member(const Error& error) {
  return error.code == ErrorCode::configuration || error.reason == Reason::cannot_connect;
}

bool has_writes(const TxnRequest& request) {
  const auto writes = [](const RequestOp& step) {
    return !std::holds_alternative<RangeRequest>(step.request);
  };
  return std::ranges::any_of(request.success, writes) ||
         std::ranges::any_of(request.failure, writes);
}

}  // namespace

kv::Entry as_entry(const KeyValue& message) {
  return {message.key,
          message.value,
          as_revision(message.create_revision),
          as_revision(message.mod_revision),
          static_cast<std::uint64_t>(message.version),
          LeaseId(static_cast<std::uint64_t>(message.lease))};
}

std::string cluster_id_text(std::uint64_t id) {
  std::array<char, 16> digits{};
  return {digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), id, 16).ptr};
}

// --- members ------------------------------------------------------------------------------------

Result<void> Client::read_pieces(GrpcCall& call, Duration silence_max, const PieceVisitor& visit) {
  for (bool has_answer = false;; has_answer = true) {
    ASSIGN_OR_RETURN(piece, call.next(deadline_after(silence_max)));
    // On a slow link, the answer waits behind the events of a watch. Flow control limits those.
    while (!piece) {
      const Deadline deadline = connection_->heard_at() + silence_max;
      if (deadline <= std::chrono::steady_clock::now()) return unreachable("it does not answer");
      ASSIGN_OR_RETURN(later, call.next(deadline));
      piece = std::move(later);
    }
    if (piece->status && piece->status->ok())
      return has_answer ? Result<void>() : malformed_answer();
    if (piece->status) {
      is_token_stale_ = wants_new_token(*piece->status);
      return error_of_status(*piece->status, access_.user);
    }
    RETURN_IF_ERROR(visit(piece->fields));
  }
}

template <class Answer>
Result<Answer> Client::read_answer(GrpcCall& call, Duration silence_max) {
  Answer answer;
  RETURN_IF_ERROR(read_pieces(call, silence_max, [&answer](std::string_view piece) {
    return decode_response(piece, answer) ? Result<void>() : malformed_answer();
  }));
  return answer;
}

Result<void> Client::authenticate() {
  if (access_.user.empty()) return {};
  ASSIGN_OR_RETURN(password, read_password(access_));
  connection_->token.clear();
  GrpcCall call(connection_, "/etcdserverpb.Auth/Authenticate",
                encode_message(AuthenticateRequest{access_.user, password}));
  const auto answer = read_answer<AuthenticateResponse>(call, kLongWait);
  if (answer) connection_->token = answer->token;
  // The other refusal says that authentication is off.
  if (answer || answer.error().code == ErrorCode::bad_request) return {};
  return answer.error();
}

// Some releases, such as 3.6.9, list their members only for root. An empty transaction needs no
// right. It is the second choice, since it makes a full etcd 3.5.0 raise its alarm.
Result<std::uint64_t> Client::ask_for_cluster_id() {
  const auto ask_with = [this](std::string_view path) -> Result<std::uint64_t> {
    GrpcCall call(connection_, path, {});
    ASSIGN_OR_RETURN(answer, read_answer<HeaderResponse>(call, kShortWait));
    return answer.header.cluster_id;
  };
  auto id = ask_with("/etcdserverpb.Cluster/MemberList");
  if (id || id.error().code != ErrorCode::unauthorized) return id;
  return ask_with("/etcdserverpb.KV/Txn");
}

Result<void> Client::connect() {
  ASSIGN_OR_RETURN(endpoint, config::EtcdEndpoint::parse(access_.endpoints.at(member_)));
  if (addresses_.empty()) {
    const auto resolved = net::resolve(endpoint.address);
    if (!resolved) return unreachable(resolved.error().message);
    addresses_ = *resolved;
  }
  connection_ = std::make_shared<GrpcConnection>(stop_);
  RETURN_IF_ERROR(connection_->connect(endpoint, access_, addresses_, deadline_after(kShortWait)));
  RETURN_IF_ERROR(authenticate());
  ASSIGN_OR_RETURN(found, ask_for_cluster_id());
  if (!cluster_id_) cluster_id_ = found;
  if (found == cluster_id_) return {};
  return Error{ErrorCode::configuration,
               "it is another etcd, or a restored one: its cluster id is " +
                   cluster_id_text(found) + ", not " + cluster_id_text(*cluster_id_),
               Reason::history_changed};
}

void Client::disconnect() {
  connection_.reset();
  keeps_connection_ = false;
  addresses_.clear();
  member_ = (member_ + 1) % access_.endpoints.size();
}

Result<void> Client::at_this_member(const Attempt& attempt) {
  if (auto connected = connection_ ? Result<void>() : connect(); !connected) {
    connection_.reset();
    return connected;
  }
  is_token_stale_ = false;
  auto done = attempt();
  if (done || !is_token_stale_ || access_.user.empty()) return done;
  RETURN_IF_ERROR(authenticate());
  return attempt();
}

// Several members can be behind one name, and one of them can be frozen or cut off.
Result<void> Client::at_this_name(const Attempt& attempt) {
  for (std::size_t tried = 1;; ++tried) {
    auto done = at_this_member(attempt);
    if (done || !is_of_member(done.error()) || keeps_connection_) return done;
    if (tried >= addresses_.size()) return done;
    connection_.reset();
  }
}

// Retries for as long as an election takes, unless a setting is wrong.
Result<void> Client::at_any_member(const Attempt& attempt) {
  const Deadline deadline = deadline_after(std::chrono::seconds(3));
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    Error all = unreachable("");
    for (std::size_t tried = 0; tried < access_.endpoints.size(); ++tried) {
      const std::string& url = access_.endpoints[member_];
      const auto done = at_this_name(attempt);
      if (done) return {};
      Error error = done.error();
      error.message = "etcd at " + url + ": " + error.message;
      if (!is_of_member(error) || keeps_connection_) return error;
      all.message += (tried == 0 ? "" : "; ") + error.message;
      if (error.code == ErrorCode::configuration) all = {error.code, all.message, error.reason};
      disconnect();
    }
    const bool is_late = std::chrono::steady_clock::now() >= deadline;
    if (all.code == ErrorCode::configuration || is_late) return all;
  }
}

template <class Answer>
Result<Answer> Client::ask(std::string_view path, const std::string& request,
                           Duration silence_max) {
  Answer answer;
  RETURN_IF_ERROR(at_any_member([&]() -> Result<void> {
    GrpcCall call(connection_, path, request);
    ASSIGN_OR_RETURN(read, read_answer<Answer>(call, silence_max));
    answer = std::move(read);
    return {};
  }));
  return answer;
}

// --- keys ---------------------------------------------------------------------------------------

Result<Revision> Client::revision(std::string_view key) {
  const RangeRequest request{.key = bound_of(std::string(key)), .count_only = true};
  ASSIGN_OR_RETURN(answer, ask<RangeResponse>(kRangePath, encode_message(request), kShortWait));
  return as_revision(answer.header.revision);
}

Result<RangeResponse> Client::range(const RangeRequest& request) {
  return ask<RangeResponse>(kRangePath, encode_message(request), kLongWait);
}

Result<void> Client::check_kept(Revision revision) {
  RETURN_IF_ERROR(range({.key = bound_of({}),
                         .revision = static_cast<std::int64_t>(revision.value()),
                         .serializable = keeps_connection_,
                         .count_only = true}));
  return {};
}

Result<Revision> Client::scan(const kv::KeyRange& keys, std::optional<Revision> at,
                              const std::function<bool(const kv::Entry&)>& visit,
                              std::uint64_t first_limit) {
  ScanPages pages(keys, first_limit);
  auto revision = static_cast<std::int64_t>(at.value_or(Revision()).value());
  RangeResponse page;
  bool wants_more = true;
  // The request moves on with each key, so another member can continue the page.
  const auto take = [&](std::string_view piece) -> Result<void> {
    if (!decode_response(piece, page)) return malformed_answer();
    if (revision == 0) revision = page.header.revision;
    for (const KeyValue& each : page.kvs) {
      pages.add(each.key, each.value.size());
      wants_more = wants_more && visit(as_entry(each));
    }
    page.kvs.clear();
    return {};
  };
  do {
    RETURN_IF_ERROR(at_any_member([&] {
      page = {};
      const RangeRequest request{.key = bound_of(pages.range().from),
                                 .range_end = bound_of(pages.range().to),
                                 .limit = static_cast<std::int64_t>(pages.limit()),
                                 .revision = revision};
      GrpcCall call(connection_, kRangePath, encode_message(request));
      return read_pieces(call, kLongWait, take);
    }));
  } while (wants_more && pages.turn(page.more, static_cast<std::uint64_t>(page.count)));
  return as_revision(revision);
}

Result<void> Client::get_each(std::span<const std::string_view> keys, Revision at,
                              const std::function<Result<void>(const kv::Entry&)>& visit) {
  constexpr std::size_t kCallsAtOnce = 16;
  return at_any_member([&]() -> Result<void> {
    std::deque<GrpcCall> calls;
    for (; !keys.empty(); keys = keys.subspan(1)) {
      while (calls.size() < std::min(keys.size(), kCallsAtOnce)) {
        const RangeRequest request{.key = std::string(keys[calls.size()]),
                                   .revision = static_cast<std::int64_t>(at.value()),
                                   .serializable = keeps_connection_};
        calls.emplace_back(connection_, kRangePath, encode_message(request));
      }
      ASSIGN_OR_RETURN(found, read_answer<RangeResponse>(calls.front(), kLongWait));
      calls.pop_front();
      for (const KeyValue& each : found.kvs) RETURN_IF_ERROR(visit(as_entry(each)));
    }
    return {};
  });
}

Result<TxnResponse> Client::txn(const TxnRequest& request) {
  constexpr std::string_view kPath = "/etcdserverpb.KV/Txn";
  if (!has_writes(request)) return ask<TxnResponse>(kPath, encode_message(request), kLongWait);
  TxnResponse answer;
  const auto sent = at_any_member([&]() -> Result<void> {
    GrpcCall call(connection_, kPath, encode_message(request));
    auto read = read_answer<TxnResponse>(call, kLongWait);
    if (read) {
      answer = std::move(*read);
      return {};
    }
    const Error& error = read.error();
    const bool is_of_connection = error.code == ErrorCode::io ||
                                  error.code == ErrorCode::configuration ||
                                  error.code == ErrorCode::shutting_down;
    return is_of_connection ? Error{ErrorCode::timeout, error.message} : error;
  });
  if (sent) return answer;
  if (sent.error().code == ErrorCode::timeout && !keeps_connection_) disconnect();
  return sent.error();
}

Result<EventStream> Client::watch(Revision first, bool in_fragments) {
  const WatchRequest request{
      WatchCreateRequest{.key = bound_of({}),
                         .range_end = bound_of({}),
                         .start_revision = static_cast<std::int64_t>(first.value()),
                         .fragment = in_fragments}};
  EventStream stream;
  RETURN_IF_ERROR(at_any_member([&] {
    stream.call_ = std::make_unique<GrpcCall>(connection_, "/etcdserverpb.Watch/Watch",
                                              encode_message(request), true);
    stream.url_ = access_.endpoints[member_];
    return Result<void>();
  }));
  return stream;
}

// --- leases and accounts ------------------------------------------------------------------------

Result<std::map<LeaseId, std::uint64_t>> Client::leases() {
  constexpr std::size_t kCallsAtOnce = 64;
  ASSIGN_OR_RETURN(list,
                   ask<LeaseLeasesResponse>("/etcdserverpb.Lease/LeaseLeases", {}, kLongWait));
  std::map<LeaseId, std::uint64_t> granted;
  RETURN_IF_ERROR(at_any_member([&]() -> Result<void> {
    std::deque<GrpcCall> calls;
    for (auto next = list.leases.begin(); next != list.leases.end() || !calls.empty();) {
      for (; next != list.leases.end() && calls.size() < kCallsAtOnce; ++next) {
        calls.emplace_back(connection_, kTimeToLivePath,
                           encode_message(LeaseTimeToLiveRequest{next->id}));
      }
      ASSIGN_OR_RETURN(lease, read_answer<LeaseTimeToLiveResponse>(calls.front(), kLongWait));
      calls.pop_front();
      const LeaseId id(static_cast<std::uint64_t>(lease.id));
      if (lease.granted_ttl > 0) granted[id] = static_cast<std::uint64_t>(lease.granted_ttl);
    }
    return {};
  }));
  return granted;
}

Result<bool> Client::has_lease(LeaseId id) {
  const LeaseTimeToLiveRequest request{static_cast<std::int64_t>(id.value())};
  ASSIGN_OR_RETURN(
      lease, ask<LeaseTimeToLiveResponse>(kTimeToLivePath, encode_message(request), kLongWait));
  return lease.granted_ttl > 0 && lease.ttl >= 0;
}

Result<StatusResponse> Client::status() {
  return ask<StatusResponse>("/etcdserverpb.Maintenance/Status", {}, kLongWait);
}

Result<AuthStatusResponse> Client::auth_status() {
  return ask<AuthStatusResponse>("/etcdserverpb.Auth/AuthStatus", {}, kLongWait);
}

Result<void> Client::snapshot(const std::function<Result<void>(std::string_view)>& write) {
  bool has_written = false;
  const auto take = [&](std::string_view piece) -> Result<void> {
    SnapshotResponse part;
    if (!decode_response(piece, part)) return malformed_answer();
    has_written = true;
    return write(part.blob);
  };
  return at_any_member([&]() -> Result<void> {
    GrpcCall call(connection_, "/etcdserverpb.Maintenance/Snapshot", {});
    auto read = read_pieces(call, kLongWait, take);
    if (read || !has_written) return read;
    return Error{ErrorCode::io, "the snapshot has broken off: " + read.error().message};
  });
}

}  // namespace paxledger::etcd
