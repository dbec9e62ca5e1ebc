// A blocking client of an etcd 3.5 to 3.7, for one thread.
//
// It connects when it is first used. A read that a member cannot serve goes to the next one.
//
// Errors of all calls:
//   io, with Reason::cannot_connect   no member could serve it; a write had no effect
//   configuration                     a certificate is wrong, or the member is of another etcd
//   unauthorized                      a wrong password, or a missing right
//   pruned                            etcd has compacted that revision
//   too_large                         the request has too many operations or bytes
//   not_found                         a lease does not exist
//   disk_full                         etcd has reached its quota
//   bad_request                       any other refusal
//   timeout                           only of txn(): it may have been applied, or may yet be
//   shutting_down                     a stop was requested
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "core/kv/entry.hpp"
#include "core/kv/key_range.hpp"
#include "etcd/api/messages.hpp"
#include "etcd/client/grpc.hpp"

namespace paxledger::etcd {

// The entry points into the message. That of a delete has only its key and revision.
[[nodiscard]] kv::Entry as_entry(const KeyValue& message);
// Returns the id in hexadecimal, as etcd's logs show it.
[[nodiscard]] std::string cluster_id_text(std::uint64_t id);

// The changes of all keys. A watch stays with its connection, and fails with it.
class EventStream {
 public:
  struct Batch {
    std::vector<Event> events;
    bool is_complete = false;  // No further event has the revision of the last one so far.
  };

  // Returns nothing at the deadline. Errors: also too_large, if only fragments can carry the
  // events.
  Result<std::optional<Batch>> next(Deadline deadline);

 private:
  friend class Client;

  std::unique_ptr<GrpcCall> call_;
  std::string url_;
  WatchResponse response_;  // the fields of the current message, without events
};

class Client {
 public:
  // Only members of the etcd with this id are used. Without one, the first member decides.
  // Precondition: access.check() passes.
  explicit Client(config::EtcdAccess access, std::optional<std::uint64_t> cluster_id = {},
                  std::stop_token stop = {})
      : access_(std::move(access)), cluster_id_(cluster_id), stop_(std::move(stop)) {}

  [[nodiscard]] const config::EtcdAccess& access() const { return access_; }
  // Tells whether a member has accepted the certificate and the password.
  [[nodiscard]] bool has_connected() const { return connection_ != nullptr; }
  // Precondition: a call has succeeded.
  [[nodiscard]] std::uint64_t cluster_id() const { return *cluster_id_; }

  // Until disconnect(), calls fail rather than use a new connection, behind which etcd may have
  // been restored.
  void keep_connection() { keeps_connection_ = true; }
  // The next call opens a new connection, to the next member.
  void disconnect();

  // Returns the newest revision, as a majority confirms it. The user must be able to read `key`.
  Result<Revision> revision(std::string_view key = std::string_view("\0", 1));
  Result<RangeResponse> range(const RangeRequest& request);
  // Errors: pruned, if etcd has compacted the state at this revision, which must have been reached.
  Result<void> check_kept(Revision revision);
  // Visits the keys of one state, by default the present, while `visit` returns true. It holds
  // little memory, and `visit` may use the client. Returns the revision of the state.
  // `first_limit` is that of ScanPages.
  Result<Revision> scan(const kv::KeyRange& keys, std::optional<Revision> at,
                        const std::function<bool(const kv::Entry&)>& visit,
                        std::uint64_t first_limit = 0);
  // Visits those of the keys that existed at a revision which etcd has reached.
  Result<void> get_each(std::span<const std::string_view> keys, Revision at,
                        const std::function<Result<void>(const kv::Entry&)>& visit);
  // A transaction with writes is never sent twice.
  Result<TxnResponse> txn(const TxnRequest& request);

  // With `in_fragments`, etcd needs less memory for large values, but much time for many events.
  Result<EventStream> watch(Revision first, bool in_fragments);

  // Returns the granted seconds of all leases.
  Result<std::map<LeaseId, std::uint64_t>> leases();
  Result<bool> has_lease(LeaseId id);

  // Returns the version and the sizes of the member. Some versions of 3.6 demand the role `root`.
  Result<StatusResponse> status();

  // If authentication is on, these two may need the role `root`.
  Result<AuthStatusResponse> auth_status();
  // Does not move to another member once `write` has got bytes.
  Result<void> snapshot(const std::function<Result<void>(std::string_view)>& write);

 private:
  using Attempt = std::function<Result<void>()>;
  using PieceVisitor = std::function<Result<void>(std::string_view)>;

  Result<void> connect();
  Result<void> authenticate();
  Result<std::uint64_t> ask_for_cluster_id();
  // Runs `attempt` with a connection, and again with others while the member is unreachable.
  Result<void> at_any_member(const Attempt& attempt);
  Result<void> at_this_name(const Attempt& attempt);
  Result<void> at_this_member(const Attempt& attempt);
  // Visits the pieces of the answer. `silence_max` limits the wait for each.
  Result<void> read_pieces(GrpcCall& call, Duration silence_max, const PieceVisitor& visit);
  template <class Answer>
  Result<Answer> read_answer(GrpcCall& call, Duration silence_max);
  template <class Answer>
  Result<Answer> ask(std::string_view path, const std::string& request, Duration silence_max);

  config::EtcdAccess access_;
  std::optional<std::uint64_t> cluster_id_;
  std::stop_token stop_;
  std::size_t member_ = 0;               // an index into the endpoints
  std::vector<net::Address> addresses_;  // of that endpoint, in the order of the next attempts
  std::shared_ptr<GrpcConnection> connection_;
  bool keeps_connection_ = false;
  bool is_token_stale_ = false;
};

}  // namespace paxledger::etcd
