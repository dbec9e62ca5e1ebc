// The client of Paxledger for C++ programs. docs/guide/cpp.md is its guide.
//
//   paxledger::Client db("cluster.yaml");
//   db.put("alice", "555-0100");
//   std::optional<std::string> number = db.get("alice");
//
// Keys and values are bytes. Calls block until the answer arrives, and throw the exceptions of
// errors.hpp. When a node fails, the client repeats the call at another one until its timeout; the
// cluster applies a write once.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "paxledger/coordination.hpp"
#include "paxledger/errors.hpp"
#include "paxledger/history.hpp"
#include "paxledger/topics.hpp"
#include "paxledger/transaction.hpp"

#pragma GCC visibility push(default)
namespace paxledger {

enum class Consistency : std::uint8_t {
  linearizable,  // sees every write that was acknowledged before the call
  local,         // sees what one node has applied, maybe long ago
  ledger,        // linearizable, and records the read as a block; not for scans
};

struct ClientOptions {
  // For each call that names none; at most a day.
  std::chrono::duration<double> timeout = std::chrono::seconds(5);
  // The cluster's name; nodes of another cluster then refuse. By default that of the file.
  std::string cluster{};
  // A cluster.pub with the keys that must have signed verified reads. By default the client trusts
  // the keys that the nodes name on first use.
  std::string keys{};
  // Where to remember the keys and the newest checkpoint for later clients.
  std::string trust_file{};
  // Use one of the nearest nodes, or a near leader when busy. False: ask the nodes in their order.
  bool balance = true;
  // A watch leaves a silent node within this time, 3 to 600 s. Longer makes idle watches cheaper.
  std::chrono::duration<double> watch_failover = std::chrono::seconds(3);
};

struct CallOptions {
  std::optional<std::chrono::duration<double>> timeout{};
  // Only of calls that write keys; as in WriteOptions. put_many and increment take no receipt.
  std::vector<const Lock*> guard{};
  std::string receipt{};
  bool unguarded = false;
  bool topics_and_locks = false;  // only of remove_prefix; as in op::Options
};

struct WriteOptions {
  // Only if the key has this revision. For put, 0 means: only if it does not exist.
  std::optional<std::uint64_t> if_revision{};
  std::optional<std::chrono::duration<double>> timeout{};
  // The key of a put is deleted when this lease ends, or after `ttl` unless it is written again.
  std::uint64_t lease = 0;
  std::optional<std::chrono::duration<double>> ttl{};
  // Only while these locks are held, and those that this thread has acquired; else LockLost.
  std::vector<const Lock*> guard{};
  // Save a proof of the write in this file.
  std::string receipt{};
  // Also if a lock of this thread is lost.
  bool unguarded = false;
};

struct ReadOptions {
  // Demand a proof of the answer. Such a read is linearizable.
  bool verify = false;
  Consistency consistency = Consistency::linearizable;
  std::optional<std::chrono::duration<double>> timeout{};
  // What the key had at this revision, or at this time, as far back as the ledger is kept.
  std::optional<std::uint64_t> revision{};
  std::optional<std::chrono::system_clock::time_point> at{};
  // Ask only this node: its id, or for a list of addresses the index.
  std::optional<std::uint32_t> node{};
};

struct ScanOptions {
  // The most entries to return; at least 1.
  std::optional<std::size_t> limit{};
  // Demand a proof that the entries are right and that none is missing.
  bool verify = false;
  Consistency consistency = Consistency::linearizable;
  // For each page of entries.
  std::optional<std::chrono::duration<double>> timeout{};
  // Only keys from `start` on, and below `stop` unless that is empty.
  std::string start{};
  std::string stop{};
  bool reverse = false;  // not with `verify`
  bool keys_only = false;
  // The state at this revision, as far back as the ledger is kept. Not with `verify`.
  std::optional<std::uint64_t> revision{};
  std::optional<std::uint32_t> node{};  // as in ReadOptions
};

struct HistoryOptions {
  // Only changes up to `revision`, and above `after`.
  std::optional<std::uint64_t> revision{};
  std::uint64_t after = 0;
  std::optional<std::size_t> limit{};
  // For each page of changes.
  std::optional<std::chrono::duration<double>> timeout{};
  std::optional<std::uint32_t> node{};   // as in ReadOptions
  std::optional<Verification> verify{};  // as in DiffOptions; the changes then lack `height`
};

struct TransactOptions {
  // No attempt starts later.
  std::chrono::duration<double> retry_for = std::chrono::seconds(30);
  // For each request.
  std::optional<std::chrono::duration<double>> timeout{};
  // As in WriteOptions.
  std::vector<const Lock*> guard{};
  bool unguarded = false;
};

// What Client::transact passes to its function. Reads see one state, and its own writes.
class Transaction {
 public:
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  std::optional<std::string> get(std::string_view key);
  std::vector<std::optional<std::string>> get_many(const std::vector<std::string>& keys);
  // E.g. scan(op::prefix("jobs/"), {.reverse = true, .limit = 1}).
  std::vector<Entry> scan(const op::Keys& keys, const op::Options& options = {});
  // Only the options `lease` and `ttl` apply.
  void put(std::string_view key, std::string_view value, const op::Options& options = {});
  // As op::increment. It reads nothing, so it causes no conflict. A later get() sees the sum.
  void increment(std::string_view key, std::int64_t amount = 1, const op::Options& options = {});
  void remove(std::string_view key);
  // Only the option `topics_and_locks` applies.
  void remove_prefix(std::string_view prefix, const op::Options& options = {});
  void remove_all();
  // Acknowledges a message of a group with the writes, so that they happen exactly once.
  void ack(const Message& message);
  // Adds a message with the writes.
  void publish(std::string_view topic, std::string_view value, const PublishOptions& options = {});

 private:
  friend class Client;
  struct Attempt;
  explicit Transaction(Attempt& attempt) : attempt_(&attempt) {}
  Attempt* attempt_;
};

// The entries of one state, in the order of their keys' bytes: a range that can be read once. Pages
// arrive in the background, and what exceeds 16 MiB waits in a temporary file. It may outlive its
// client.
class Scan {
 public:
  class Iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using value_type = Entry;
    using difference_type = std::ptrdiff_t;
    using pointer = const Entry*;
    using reference = const Entry&;

    Iterator() = default;
    reference operator*() const { return *entry_; }
    pointer operator->() const { return entry_.get(); }
    // Throws if the next page cannot be fetched, or the temporary file cannot be read.
    Iterator& operator++();
    Iterator operator++(int);
    bool operator==(const Iterator& other) const { return entry_ == other.entry_; }
    bool operator!=(const Iterator& other) const { return entry_ != other.entry_; }

   private:
    friend Scan;
    struct Pages;
    std::shared_ptr<Pages> pages_;
    std::shared_ptr<const Entry> entry_;  // null at the end
  };

  Scan(Scan&&) noexcept = default;
  Scan& operator=(Scan&&) noexcept = default;

  // The first entry that no iterator has passed yet.
  [[nodiscard]] Iterator begin() const;
  [[nodiscard]] Iterator end() const { return {}; }

 private:
  friend class Client;
  using Pages = Iterator::Pages;
  explicit Scan(std::shared_ptr<Pages> pages);
  std::shared_ptr<Pages> pages_;
};

class Client;

// The data as it was at one revision. Its client must outlive it, and must not be moved meanwhile.
class Past {
 public:
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

  // The reads below work like the functions of Client with the same names.
  [[nodiscard]] std::optional<std::string> get(std::string_view key,
                                               const ReadOptions& options = {}) const;
  [[nodiscard]] std::vector<std::optional<std::string>> get_many(
      const std::vector<std::string>& keys, const ReadOptions& options = {}) const;
  [[nodiscard]] Scan scan(std::string_view prefix = {}, const ScanOptions& options = {}) const;
  [[nodiscard]] std::uint64_t count(std::string_view prefix = {},
                                    const ScanOptions& options = {}) const;

 private:
  friend class Client;
  Past(Client& client, std::uint64_t revision) : client_(&client), revision_(revision) {}
  Client* client_;
  std::uint64_t revision_;
};

struct Block {
  struct Command {
    std::string bytes;    // docs/spec/chain-format.md
    std::string text;     // such as `put alice "555-0100"`
    std::string outcome;  // such as "revision 7"; empty if the node does not know it
  };
  std::uint64_t height = 0;
  std::string hash;  // in hexadecimal digits
  std::chrono::system_clock::time_point time;
  std::vector<Command> commands;
};

struct ChainOptions {
  // By default from the oldest block that is kept to the newest.
  std::optional<std::uint64_t> first{};
  std::optional<std::uint64_t> last{};
  std::optional<std::chrono::duration<double>> timeout{};
  std::optional<std::uint32_t> node{};  // as in ReadOptions
};

// The std::future of a write. If the write fails and nobody calls get(), Client::close throws its
// exception.
template <class Value>
class WriteFuture {
 public:
  WriteFuture() = default;

  Value get() { return take().get(); }
  [[nodiscard]] bool valid() const { return future_.valid(); }
  void wait() const { future_.wait(); }
  template <class Duration>
  [[nodiscard]] std::future_status wait_for(const Duration& timeout) const {
    return future_.wait_for(timeout);
  }
  template <class Time>
  [[nodiscard]] std::future_status wait_until(const Time& time) const {
    return future_.wait_until(time);
  }

  // After these two, reading the result is up to the caller: close() only waits for the write.
  std::shared_future<Value> share() { return take().share(); }
  operator std::future<Value>() && { return take(); }  // NOLINT: implicit

 private:
  friend ClientState;
  WriteFuture(std::future<Value> future, std::shared_ptr<std::atomic<bool>> is_seen)
      : future_(std::move(future)), is_seen_(std::move(is_seen)) {}
  std::future<Value> take() {
    if (is_seen_) *is_seen_ = true;
    return std::move(future_);
  }

  std::future<Value> future_;
  std::shared_ptr<std::atomic<bool>> is_seen_;
};

// Calls of Client that return at once. They may overtake each other. Beyond 4,096 pending ones,
// they end with Overloaded.
class Futures {
 public:
  WriteFuture<std::uint64_t> put(std::string_view key, std::string_view value,
                                 const WriteOptions& options = {});
  WriteFuture<bool> remove(std::string_view key, const WriteOptions& options = {});
  std::future<std::optional<std::string>> get(std::string_view key,
                                              const ReadOptions& options = {});
  std::future<Entry> entry(std::string_view key, const ReadOptions& options = {});
  WriteFuture<Commit> commit(const op::Branches& transaction, const CallOptions& options = {});

 private:
  friend class Client;
  explicit Futures(std::shared_ptr<ClientState> state) : state_(std::move(state)) {}
  std::shared_ptr<ClientState> state_;
};

// Any number of threads may use a client at once. In a fork it connects again.
class Client {
 public:
  // `address` is a cluster.yaml, a user's credentials file, or nodes such as "db1:7101,db2:7101".
  // The client connects when it is first used. Throws BadRequest, ConfigurationError.
  explicit Client(const std::string& address, const ClientOptions& options = {});
  explicit Client(const std::vector<std::string>& addresses, const ClientOptions& options = {});
  Client(std::initializer_list<std::string> addresses, const ClientOptions& options = {});

  Client(Client&& other) noexcept;
  Client& operator=(Client&& other) noexcept;
  ~Client();

  // Stores a value, and returns the key's new revision.
  std::uint64_t put(std::string_view key, std::string_view value, const WriteOptions& options = {});
  // Deletes a key, and returns whether it existed.
  bool remove(std::string_view key, const WriteOptions& options = {});
  // Adds to a decimal number, atomically and once, and returns the sum. A missing key counts as 0.
  std::int64_t increment(std::string_view key, std::int64_t amount = 1,
                         const CallOptions& options = {});
  // Does the same. If this creates the key, the key is deleted after `ttl`.
  std::int64_t increment_with_ttl(std::string_view key, std::int64_t amount,
                                  std::chrono::duration<double> ttl,
                                  const CallOptions& options = {});

  // Returns the value of a key, or nothing if it does not exist.
  std::optional<std::string> get(std::string_view key, const ReadOptions& options = {});
  // Returns the value with its revision. Throws NotFound.
  Entry entry(std::string_view key, const ReadOptions& options = {});
  // Fetches all entries whose keys begin with `prefix`.
  Scan scan(std::string_view prefix = {}, const ScanOptions& options = {});
  // Returns their number without fetching them.
  std::uint64_t count(std::string_view prefix = {}, const ScanOptions& options = {});

  // Runs a transaction in one request: atomically, once, and at one revision.
  Commit commit(const op::Branches& transaction, const CallOptions& options = {});
  // Runs a function as a serializable transaction. It runs again if somebody changed what it read.
  // Throws Conflict if no attempt succeeds in time.
  void transact(const std::function<void(Transaction&)>& function,
                const TransactOptions& options = {});
  // Deletes all keys that begin with `prefix`, atomically, and returns their number. Throws
  // BadRequest if the prefix is empty, or covers a topic or a lock; see CallOptions.
  std::uint64_t remove_prefix(std::string_view prefix, const CallOptions& options = {});
  // Deletes all keys, also those of topics and locks.
  std::uint64_t remove_all(const CallOptions& options = {});
  // Stores the values in their order. Not atomic: an exception says how many were written.
  void put_many(const std::vector<std::pair<std::string, std::string>>& items,
                const CallOptions& options = {});
  // Returns the values of one state.
  std::vector<std::optional<std::string>> get_many(const std::vector<std::string>& keys,
                                                   const ReadOptions& options = {});

  // Returns the changes of a key or of op::prefix(…), the newest first. Throws Pruned if older ones
  // could be missing; visit_history has visited all others by then.
  std::vector<Change> history(const op::Keys& keys, const HistoryOptions& options = {});
  void visit_history(const op::Keys& keys, const std::function<void(const Change&)>& visit,
                     const HistoryOptions& options = {});

  // Throws Pruned; BadRequest for a future revision.
  Past as_of(const Moment& moment, const CallOptions& options = {});
  // Returns the keys that differ from what they were then, in their order.
  std::vector<Difference> diff(const op::Keys& keys, const Moment& since,
                               const DiffOptions& options = {});
  // Says what an undo would do, and writes nothing.
  UndoPlan plan_undo(const Undo& what, const CallOptions& options = {});
  // Takes changes back with a new write, and returns its revision; 0 if there was nothing to do.
  // Throws CompareFailed if one of the keys has changed again. Without a plan, it warns on standard
  // error of keys that it leaves alone, and if it is not atomic.
  std::uint64_t undo(const UndoPlan& plan, const CallOptions& options = {});
  std::uint64_t undo(const Undo& what, const CallOptions& options = {});
  std::uint64_t undo(std::uint64_t revision) { return undo(Undo{revision}); }

  // Follows the changes of a key or of op::prefix(…). No change after its return is missed.
  Watch watch(const op::Keys& keys, const WatchOptions& options = {});
  // Loads the keys that begin with `prefix`, and follows them.
  Cache cache(std::string_view prefix, const CacheOptions& options = {});

  // A lease that this client renews. `ttl` is 0.1 seconds to 365 days.
  Lease lease(std::chrono::duration<double> ttl, const CallOptions& options = {});
  // The id of a lease that nobody renews unless asked to.
  std::uint64_t grant(std::chrono::duration<double> ttl, const CallOptions& options = {});
  // Throws NotFound.
  void renew(std::uint64_t lease, const CallOptions& options = {});
  // Deletes its keys, and returns whether it existed.
  bool revoke(std::uint64_t lease, const CallOptions& options = {});
  // Lists the leases of this user. An administrator gets the leases of all users.
  std::vector<LeaseStatus> leases(const CallOptions& options = {});

  // Waits for the lock. Clients get it in the order in which they ask. Throws Timeout.
  [[nodiscard]] Lock lock(std::string_view name, const LockOptions& options = {});
  // The same, but nothing after the timeout, which is 0 by default.
  [[nodiscard]] std::optional<Lock> try_lock(std::string_view name, LockOptions options = {});
  Election election(std::string_view name);
  Topic topic(std::string_view name);
  // Reads all topics whose names begin with the prefix, in one order. It takes neither a group nor
  // a subscriber.
  [[nodiscard]] Subscription subscribe(std::string_view prefix,
                                       const SubscribeOptions& options = {});
  // Lists the topics whose names begin with the prefix.
  std::map<std::string, TopicStatus> topics(std::string_view prefix = {});

  Futures futures() { return Futures(state()); }

  // Visits the blocks, each verified by itself and against the one before. Throws CorruptionError.
  void chain(const std::function<void(const Block&)>& visit, const ChainOptions& options = {});
  // Queries or controls one node, e.g. admin(1, "status"). Argument and answer are JSON.
  std::string admin(std::uint32_t node, std::string_view action, std::string_view argument = {},
                    const CallOptions& options = {});
  // The text of a cluster.pub: as the nodes name it, and as this client trusts it, if it has any.
  std::string member_keys(const CallOptions& options = {});
  [[nodiscard]] std::string trusted_keys() const;
  // The newest checkpoint that it has verified, as a signed note; empty before the first.
  [[nodiscard]] std::string checkpoint() const;

  // Waits for the writes of futures(), each up to its timeout. Then it ends the calls of other
  // threads, and waits at most 250 ms for the cluster to revoke the leases of lease() and close the
  // session. At last it throws the first failure of a WriteFuture that nobody has read.
  // Scans that still exist fetch their remaining pages first. Closing twice does nothing.
  // The destructor closes, too. It cannot throw that failure, so it calls std::terminate, unless
  // another exception is under way.
  void close();

 private:
  [[nodiscard]] const std::shared_ptr<ClientState>& state() const;
  std::shared_ptr<ClientState> state_;
};

}  // namespace paxledger
#pragma GCC visibility pop
