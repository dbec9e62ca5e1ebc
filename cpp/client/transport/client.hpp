// The client of a Paxledger cluster.
//
// Each call goes to one node. If that node does not answer, or refuses without effect, the client
// tries the next one until the deadline. Every attempt of a write has the same session and
// sequence, so it is applied at most once.
//
// A call becomes a Request (request.hpp), which the Driver (driver.hpp) hands to the Dispatcher
// (dispatcher.hpp). Read that one first: it chooses nodes, retries, and keeps the session.
//
// Threads: any number of threads may use a Client at once. The I/O thread of the process
// (io_loop.hpp) serves the connections and runs the callbacks. A thread that is blocked in a call
// may take its place for this client (blocking_call.hpp). Calls that use files continue, and call
// back, on the client's file thread. A callback must return soon, may make further asynchronous
// calls, and must not make a blocking call on, close or destroy the same Client.
//
// Deadlines: each call ends within its deadline, counted from the call, plus at most 20 ms.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "client/transport/blocking_call.hpp"
#include "client/transport/cluster_tie.hpp"
#include "client/transport/host.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/consistency.hpp"
#include "network/wire/client/client_messages.hpp"

namespace paxledger::client {

class Background;
class Driver;
struct Ended;
struct Write;
struct WriteOrder;

// The message of a request (request.hpp). Its id and budget are filled in when it is sent.
using Body = std::variant<wire::GetRequest, Write, wire::ScanRequest, wire::ChainRequest,
                          wire::AdminRequest, wire::ProveRequest, wire::ViewRequest,
                          wire::HistoryRequest, wire::WatchRequest, wire::LeasesRequest,
                          wire::DiffRequest, wire::TopicsRequest, wire::MessagesRequest>;

inline constexpr std::size_t kEndpointsMax = 64;
inline constexpr Duration kWatchFailoverMin = std::chrono::seconds(3);
inline constexpr Duration kWatchFailoverMax = std::chrono::minutes(10);

// The version of the client protocol that is spoken (docs/spec/client-protocol.md).
[[nodiscard]] std::uint64_t protocol_version();

struct Options {
  // Where the nodes listen for clients, e.g. "tcp://db1:7101" or "tcp://[::1]:7101".
  std::vector<std::string> endpoints;
  // The order in which the nodes are asked, as indices into `endpoints`. Empty: as they stand.
  std::vector<std::size_t> order;
  // For a cluster with keys: the caller's secret key, and the public key of the node at each
  // endpoint.
  std::string secret_key;
  std::map<std::string, std::string> server_keys;
  // If set, nodes of another cluster refuse.
  std::optional<ClusterId> cluster;
  // Error messages call the cluster by this name.
  std::string cluster_name;
  // The deadline of calls that name none.
  Duration deadline = std::chrono::seconds(5);
  // A request without an answer for this time goes to the next node (dispatch/resends.hpp).
  Duration attempt_timeout = std::chrono::milliseconds(500);
  // The session expires when the cluster has heard nothing of it for this time. Between
  // kv::kSessionMillisecondsMin and kv::kSessionMillisecondsMax.
  Duration session_ttl = std::chrono::minutes(2);
  // Calls under way at once; one more is `overloaded`.
  std::size_t outstanding_max = 4096;
  // The client uses a random one of the nearest nodes, and moves to a near leader when it is busy.
  bool balance = false;
  // A watch leaves a silent node within this time. A longer one makes idle watches cheaper.
  Duration watch_failover = kWatchFailoverMin;
};

struct CallOptions {
  std::optional<Duration> deadline;
  // Asks this node (an index into Options::endpoints) and no other. If a new try to connect fails,
  // the call ends with `io`; if the connection breaks while it answers, with `timeout`.
  std::optional<std::size_t> endpoint;
  std::shared_ptr<ClusterTie> tie;
  // After a stop is requested, a read ends with `timeout` instead of making another attempt. The
  // attempt that is under way is awaited, since a node cannot drop it. Writes are not affected.
  std::stop_token stop;

  // Returns a copy with a tie, for several requests that must all reach the same cluster.
  [[nodiscard]] CallOptions tied() const {
    return {deadline, endpoint, tie ? tie : std::make_shared<ClusterTie>(), stop};
  }
};

// The end of a call for one key, or of an admin request. It is not a Result<T> because a failed
// compare has a revision too: that of the key as it stands.
//
// What the codes of a write promise:
//   ok, not_found, compare_failed   it was applied, exactly once, with this result
//   timeout                         it may have been applied, may yet be, or never was
//   every other code                it had and will have no effect
struct Outcome {
  ErrorCode code = ErrorCode::ok;
  Revision revision;    // of the key, where it has one
  Height height;        // local reads: the height that was read; else the answering node's height
  SharedBytes value;    // of a get; of an admin request, the node's answer as a JSON text
  std::string message;  // what went wrong, who said so, and what came of it, for people
  NodeId leader;        // after a failure: whom the node that answered last takes for the leader
  // Whether a write may have been applied, or may yet be, though the call failed. False after a
  // timeout if it was never sent.
  bool outcome_unknown = false;
  std::size_t endpoint = 0;  // that answered, if one did
  // The operations of client/keys and client/coordination fill in the next four fields.
  Revision created;
  std::uint64_t version = 0;
  std::uint64_t count = 0;
  LeaseId lease;
  Reason reason = Reason::none;
  // If the message ends by saying that nothing was written, this has the rest of it. It serves
  // callers whose earlier requests did write.
  std::string cause;

  [[nodiscard]] static Outcome of(const Error& error) {
    return {.code = error.code, .message = error.message, .reason = error.reason};
  }
  [[nodiscard]] bool ok() const { return code == ErrorCode::ok; }
  [[nodiscard]] Error error() const {
    return {code, message.empty() ? std::string(to_string(code)) : message, reason};
  }
};

// What a client has done since it was made. Any thread may read them.
struct Counters {
  std::atomic<std::uint64_t> packets_sent = 0;
  std::atomic<std::uint64_t> requests_sent = 0;  // with retries
  std::atomic<std::uint64_t> retries = 0;
  std::atomic<std::uint64_t> sessions_opened = 0;
  std::atomic<std::uint64_t> malformed_replies = 0;
  std::atomic<std::uint64_t> moves = 0;  // to the leader
  // When a connection or a session last came further. A short wait for an answer begins no earlier,
  // since these steps take many round trips.
  std::atomic<Clock::time_point> set_up_at{};
};

template <class Value>
using Done = std::function<void(Result<Value>)>;

// Calls `start` with a callback that fulfils the future.
template <class Value, class Start>
std::future<Value> as_future(const Start& start) {
  auto promise = std::make_shared<std::promise<Value>>();
  auto future = promise->get_future();
  start([promise](Value value) { promise->set_value(std::move(value)); });
  return future;
}

// Calls `start` with a callback, and blocks until that has got its value.
template <class Value = Outcome, class Start>
Value await(const Start& start) {
  return block_on([&start] { return as_future<Value>(start); });
}

// Invariants:
//  1. A call's callback runs exactly once: on the I/O thread, or, when the call is refused before
//     it begins (overloaded, too_large, bad_request, shutting_down), on the caller's thread before
//     the call returns.
//  2. At most Options::outstanding_max calls are under way, beside those of watches.
class Client {
 public:
  using Callback = std::function<void(Outcome)>;
  using ScanCallback = std::function<void(Result<wire::ScanReply>, std::size_t endpoint)>;
  using ChainCallback = std::function<void(Result<wire::ChainReply>)>;

  // Connections are made when they are first needed, so an unreachable cluster is not an error
  // here. Errors: bad_request (no or bad endpoints, an option out of its range), io (no sockets).
  static Result<std::unique_ptr<Client>> connect(Options options);
  // The simulator makes its clients with this. Precondition: connect() would accept the options.
  Client(Options options, Host& host, std::unique_ptr<Driver> driver);

  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  // Closes.
  ~Client();

  // Asynchronous calls. Bytes are copied before the call returns.

  // Runs an operation through the log, in the session of this client. `via`: as in kv::Command.
  void execute(const kv::Operation& operation, const CallOptions& call, Callback done,
               std::string_view via = {});
  // As execute(). If `previous` is set, the append runs only after that one has succeeded, and
  // otherwise ends with Reason::out_of_order. Returns the `previous` of the next one.
  std::shared_ptr<const WriteOrder> append_after(std::shared_ptr<const WriteOrder> previous,
                                                 const kv::Append& append, const CallOptions& call,
                                                 Callback done);
  void get(std::string_view key, kv::Consistency mode, const CallOptions& call, Callback done);
  // Runs a transaction (core/kv/transactions/transaction.hpp); one without writes as a view. The
  // value of the outcome is that of core/kv/transactions/transaction_results.hpp.
  void commit(std::string_view transaction, const CallOptions& call, Callback done,
              std::string_view via = {});
  // view(), history() and diff() read the past. After `pruned`, the client asks the other nodes.
  void view(wire::ViewRequest request, const CallOptions& call, Callback done);
  void history(kv::PastQuery query, const CallOptions& call, Done<wire::HistoryReply> done);
  void diff(kv::DiffQuery query, const CallOptions& call, Done<kv::DiffPage> done);
  // Reads the next changes; client/coordination/watch.hpp follows them. The node waits up to `wait`
  // for one, and the deadline counts from then.
  void changes(kv::ChangeQuery query, Duration wait, const CallOptions& call,
               Done<wire::ChangesReply> done);
  // Renews one lease. The code is not_found if it does not exist.
  void renew(LeaseId lease, const CallOptions& call, Callback done);
  // As changes(), for an idle member of the group with this prefix. The page has a change if a
  // message waits for it, in a state not before `seen`.
  void turn(const std::string& group, Revision seen, Duration wait, const CallOptions& call,
            Done<wire::ChangesReply> done);
  // Reads one page of messages, and waits as changes() does; client/bus/message_reads.hpp decodes
  // it. The value of the outcome is a kv::MessagePage, and its revision is the node's newest.
  void messages(kv::MessageQuery query, Duration wait, const CallOptions& call, Callback done);
  // Reads one page of topics. Nodes of 0.6.0 give it without the details.
  void topics(const kv::TopicQuery& query, const CallOptions& call, Done<kv::TopicPage> done);
  // Reads one page of leases.
  void leases(const kv::LeaseQuery& query, const CallOptions& call, Done<kv::LeasePage> done);
  // Reads one page of keys; client/keys/scan.hpp reads all pages. The client sets id and budget.
  void scan(wire::ScanRequest request, const CallOptions& call, ScanCallback done);
  // The value of the outcome is a proof that nobody has checked; client/proofs/verifier.hpp does.
  void prove(wire::ProveRequest request, const CallOptions& call, Callback done);
  // Reads some blocks (core/ledger/block.hpp) from height `first` (>= 1) on; none if the node's
  // head is below. They come with their outcomes.
  void chain(Height first, const CallOptions& call, ChainCallback done);
  // A linearizable read of nothing. The node of the outcome has all acknowledged writes up to its
  // height. For users who may read the chain.
  void catch_up(const CallOptions& call, Callback done);
  // Queries or controls one node (wire::AdminRequest); `argument` is a JSON text or empty. Sent
  // again only if the node refused it without effect.
  void admin(std::string_view action, std::string_view argument, const CallOptions& call,
             Callback done);

  // Variants that return futures. The futures are always fulfilled.
  std::future<Outcome> execute(const kv::Operation& operation, const CallOptions& call = {});
  std::future<Outcome> commit(std::string_view transaction, const CallOptions& call = {});
  std::future<Outcome> get(std::string_view key,
                           kv::Consistency mode = kv::Consistency::linearizable,
                           const CallOptions& call = {});
  std::future<Result<wire::ChainReply>> chain(Height first, const CallOptions& call = {});
  std::future<Outcome> admin(std::string_view action, std::string_view argument = {},
                             const CallOptions& call = {});

  // Ends: calls under way complete with `shutting_down`, or, where a write was already sent, with
  // `timeout`; later ones with `shutting_down`. Revokes the leases that it renews and
  // closes the session, waiting at most 250 ms for that. Idempotent.
  void close();
  // Begins what close() does, and waits for nothing. Many clients that begin together end together.
  // With `abandon_session` the session is left to expire, also if an earlier call is closing it.
  void begin_close(bool abandon_session = false);
  // Waits for the end of what begin_close() began; returns whether it has come. After that, close()
  // waits only for a file that is being read or written.
  [[nodiscard]] bool wait_closed(std::chrono::steady_clock::time_point until);

  // Later calls begin with this node, until it fails. The leader saves them a hop. The wish is
  // ignored for a node that has lately left requests undone.
  void prefer(std::size_t endpoint);
  // While this is on, new calls do not wake the I/O thread, so they share a packet. Turn it off
  // again before you wait for anything.
  void set_gathering(bool is_on);

  [[nodiscard]] bool is_closing() const { return is_closing_; }

  // Runs a task that reads or writes files, as TaskQueue::post. close() waits for it.
  void on_file_thread(std::function<void()> task, Duration delay = {});

  [[nodiscard]] const std::shared_ptr<Background>& background() const { return background_; }
  [[nodiscard]] Host& host() const { return *host_; }
  [[nodiscard]] Clock::time_point now() const { return host_->now(); }
  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] const Counters& counters() const;

 private:
  // If the request cannot begin (bad_request, overloaded, shutting_down), `done` runs before the
  // call returns.
  void submit(Body body, const CallOptions& call, std::function<void(Ended)> done);
  void poll(wire::WatchRequest request, Duration wait, const CallOptions& call,
            Done<wire::ChangesReply> done);

  Options options_;
  Host* host_;
  std::atomic<std::size_t> outstanding_ = 0;  // See invariant 2.
  std::unique_ptr<Driver> driver_;
  std::unique_ptr<TaskQueue> files_;
  std::shared_ptr<Background> background_;
  std::atomic<bool> is_closing_ = false;
};

}  // namespace paxledger::client
