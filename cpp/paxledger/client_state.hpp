// What the files of the library share. It is not installed.
#pragma once

#include <mutex>

#include "client/bus/holdings.hpp"
#include "client/bus/subscription.hpp"
#include "client/transport/own_process.hpp"
#include "paxledger/client.hpp"
#include "paxledger/pending_writes.hpp"

namespace paxledger {

using Seconds = std::chrono::duration<double>;

[[noreturn]] void refuse_in_fork();
template <class Object>
using Own = client::OwnProcess<Object, refuse_in_fork>;

// The connection of one process.
struct OpenClient {
  std::unique_ptr<PendingWrites> writes = std::make_unique<PendingWrites>();  // outlives `client`
  std::unique_ptr<client::Client> client;
  std::shared_ptr<client::Verifier> verifier;
  const unsigned generation = client::fork_generation();
  std::once_flag closed{};
  std::mutex mutex{};
  std::vector<std::weak_ptr<client::Spool>> scans{};  // under mutex; those that may still fetch
  std::vector<std::weak_ptr<client::Subscription>> subscribers{};  // under mutex; the named ones

  [[nodiscard]] bool is_forked() const { return generation != client::fork_generation(); }
};

struct ClientState : std::enable_shared_from_this<ClientState> {
  std::atomic<OpenClient*> open = nullptr;  // owned, but only by the process that made it
  std::vector<std::uint32_t> nodes;         // the name of each endpoint
  std::atomic<bool> is_closed = false;

  ~ClientState();
  // In a fork it connects again. Throws ClosedError.
  [[nodiscard]] OpenClient& usable();
  [[nodiscard]] client::Client& core() { return *usable().client; }

  // Converts the `timeout` and the `node` of the library's options.
  [[nodiscard]] client::CallOptions call_to(std::optional<Seconds> timeout,
                                            std::optional<std::uint32_t> node) const;
  // Returns the named guards, and those of this thread's locks unless `unguarded`.
  [[nodiscard]] std::vector<client::Guard> guards(const std::vector<const Lock*>& named,
                                                  bool unguarded) const;
  template <class Options>
  [[nodiscard]] client::WriteTerms terms(const Options& options) {
    client::WriteTerms terms{guards(options.guard, options.unguarded)};
    if (options.receipt.empty()) return terms;
    terms.verifier = usable().verifier;
    terms.receipt_file = std::filesystem::absolute(options.receipt);
    return terms;
  }
  template <class Value>
  [[nodiscard]] static WriteFuture<Value> future_of(std::future<Value> future,
                                                    std::shared_ptr<std::atomic<bool>> is_seen) {
    return WriteFuture<Value>(std::move(future), std::move(is_seen));
  }

  // The functions below may use private members of the types in coordination.hpp.
  [[nodiscard]] Watch watch(client::WatchQuery query, const client::CallOptions& call,
                            bool whole = false);
  [[nodiscard]] Subscription subscribe(std::string_view topic, bool is_prefix,
                                       const SubscribeOptions& options);
  // hold() waits for the lease or lock that `start` asks for. It returns nothing after a timeout.
  using StartHold = std::function<void(client::Hold&, const client::Client::Callback&)>;
  [[nodiscard]] std::optional<Lock> hold(const std::string& context, const StartHold& start);
  // With `releases`, the destructor of the result releases the lock.
  [[nodiscard]] Lock lock_of(std::shared_ptr<client::Hold> held, bool releases);
  // From now on, the lock guards the writes of this thread.
  static void guard_this_thread(const Lock& lock);
  [[nodiscard]] static Lease lease_of(Lock lock) { return Lease(std::move(lock.state_)); }
  [[nodiscard]] static client::Hold& hold_of(const Lease& lease);
  [[nodiscard]] static ClientState& owner_of(const Lease& lease);

 private:
  // The locks that this thread has acquired, of all clients. Some may be released.
  [[nodiscard]] static std::vector<std::weak_ptr<Lease::State>>& locks_of_thread();
};

struct Topic::State {
  std::shared_ptr<ClientState> owner;
  std::string name;
  client::Topic core{name};

  // Returns Outcome::count.
  std::uint64_t edit(std::string_view call, std::string_view group,
                     const kv::EditTopic::Edit& wanted) const;
};

// Returns the subscribers by topic and name.
[[nodiscard]] std::map<std::string, std::map<std::string, SubscriberStatus>> subscribers_with(
    ClientState& owner, const std::string& prefix);

// --- errors -------------------------------------------------------------------------------------

// Returns what a message begins with, such as "put 'alice': ".
[[nodiscard]] std::string context_of(std::string_view call, std::string_view key);
// Both throw unless it is ok. The verifier has the evidence of a changed history.
void check(const client::Outcome& outcome, const std::string& context,
           const client::Verifier* verifier = nullptr);
void check(const client::ReceiptOutcome& write, const std::string& context,
           const client::Verifier* verifier = nullptr);

// Throws TooLarge if no request could hold these bytes. Call it before they are copied.
void refuse_oversized(std::string_view what, std::size_t bytes);

template <class T>
T value_or_throw(Result<T> result, const std::string& context = {}) {
  if (!result) check(client::Outcome::of(result.error()), context);
  return std::move(*result);
}

// Waits for the call that `start` begins, and throws if it fails.
template <class End = client::Outcome, class Start>
End run(const std::string& context, const Start& start) {
  End end = client::await<End>(start);
  check(end, context);
  return end;
}
template <class Value, class Start>
Value fetch(const std::string& context, const Start& start) {
  return value_or_throw(client::await<Result<Value>>(start), context);
}

// --- conversions. They throw BadRequest ---------------------------------------------------------

[[nodiscard]] std::optional<Duration> duration_of(std::optional<Seconds> timeout);
// Converts the options of a call that takes neither guard nor receipt.
[[nodiscard]] client::CallOptions call_of(const CallOptions& options);
// Converts the options of a write that takes no receipt. ClientState::guards() converts the rest.
[[nodiscard]] client::CallOptions write_call_of(const CallOptions& options);
[[nodiscard]] kv::Consistency mode_of(Consistency consistency, bool verify);
[[nodiscard]] std::uint64_t milliseconds_of(Seconds ttl);
[[nodiscard]] std::uint64_t delay_ms_of(Seconds delay);
[[nodiscard]] kv::Publication publication_of(std::string_view topic, std::string_view value,
                                             const PublishOptions& options);
[[nodiscard]] std::shared_ptr<client::Message> core_of(const Message& message);
void check_name(std::string_view what, std::string_view name);
[[nodiscard]] kv::Moment moment_of(std::optional<std::uint64_t> revision,
                                   std::optional<std::chrono::system_clock::time_point> time);
[[nodiscard]] client::SubscriberStart start_of(const std::optional<Moment>& since, bool only_new);
[[nodiscard]] kv::KeyRange range_of(const op::Keys& keys);
[[nodiscard]] kv::Step step_of(op::Operation::Kind kind, kv::Keys keys, std::string_view value,
                               const op::Options& options);
// Returns the check that the remove of these keys needs before it is sent, if any.
[[nodiscard]] std::optional<client::RangeDeletion> deletion_of(const op::Keys& keys,
                                                               const op::Options& options);
// Adds the checks that its removes need to `deletions`.
[[nodiscard]] std::string encode(const op::Branches& branches,
                                 std::vector<client::RangeDeletion>& deletions);

[[nodiscard]] Entry entry_of(const kv::Entry& entry, Height height);
[[nodiscard]] Entry entry_of(const kv::ScanItem& item, Height height);
[[nodiscard]] std::vector<std::optional<std::string>> values_of(const client::Entries& found);
[[nodiscard]] op::Result result_of(const kv::StepResult& step, Height height);
[[nodiscard]] std::chrono::system_clock::time_point time_of(Timestamp time);

}  // namespace paxledger
