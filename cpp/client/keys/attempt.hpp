// Runs a user's function as an optimistic transaction (`transact`).
//
// The function reads from one revision, and its writes wait here. They are committed on the
// condition that all it read is unchanged: each key has its revision, and each scanned range has as
// many keys, none of them newer.
#pragma once

#include <map>
#include <mutex>

#include "client/keys/attempt_messages.hpp"
#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "client/keys/writes.hpp"
#include "client/transport/pending.hpp"
#include "client/transport/request.hpp"

namespace paxledger::client {

// One run of the function. Thread-safe, and no call waits.
class Attempt : public std::enable_shared_from_this<Attempt> {
 public:
  // No attempt begins after `until`. `call` applies to each request.
  Attempt(std::vector<Guard> guards, Clock::time_point until, const CallOptions& call,
          int number = 1)
      : guards_(std::move(guards)), until_(until), call_(call.tied()), number_(number) {}

  // Reads see its own writes, with the revision 0. Errors: pruned, if its revision is too old by
  // now; leave the function then, and commit() asks for another attempt.
  void get_many(Client& client, const std::vector<std::string>& keys, const Done<Entries>& done);
  // Uses only the fields bounds, limit, keys_only and reverse of the query.
  void scan(Client& client, const Query& query, const Done<Entries>& done);

  // Buffers a put, or a delete of a key or a range. This and publish() do not copy what is far too
  // large for a transaction, and commit() then fails with too_large.
  void write(const kv::Step& step);
  // Makes commit() check a range that write() has deleted.
  void check_before_commit(RangeDeletion deletion);
  // Buffers an increment, which reads nothing and so causes no conflict. Errors: bad_request, if
  // the attempt has put something else than a number, or if its own sum overflows.
  [[nodiscard]] Result<void> increment(const std::string& key, std::int64_t amount,
                                       std::uint64_t ttl_ms);
  void publish(const kv::Publication& message);
  // Acknowledges a message with the writes. The commit fails unless it is still held.
  void include(Acknowledgement acknowledgement);

  // If needs_another() of the outcome, run the function again with next(); a random pause has
  // passed by then. Errors: Reason::conflict, those of the guards and of the call.
  void commit(Client& client, const Client::Callback& done);
  [[nodiscard]] static bool needs_another(const Outcome& outcome) {
    return outcome.code == ErrorCode::compare_failed && outcome.reason == Reason::none;
  }
  [[nodiscard]] std::shared_ptr<Attempt> next();

 private:
  struct Put {
    SharedBytes value;
    LeaseId lease;
    std::uint64_t ttl_ms = 0;
  };

  struct Addition {
    std::int64_t amount = 0;
    std::uint64_t ttl_ms = 0;
  };

  // What the attempt knows of some keys from its earlier reads and writes.
  struct Lookup {
    Entries known;
    std::vector<std::string> unread;
    std::optional<Revision> revision;  // The unread keys must be read at this revision.
    Result<void> sums;                 // an error if an incremented key has no number
  };
  struct Commit {
    std::string transaction;
    WriteTerms terms;
    AttemptMessages messages;
  };

  Async<Result<Entries>> read_keys(Client& client, std::vector<std::string> keys);
  Async<Result<Entries>> read_range(Client& client, Query query);
  Async<Outcome> commit_or_back_off(Client& client);
  Async<Outcome> send(Client& client, Commit& prepared) const;
  // Waits for a random time, and then asks for another attempt. Fails if no time is left.
  Async<Outcome> back_off(Client& client) const;
  [[nodiscard]] Error note_failure(const Error& error);

  // The functions below lock the mutex.
  [[nodiscard]] Lookup look_up_locally(const std::vector<std::string>& keys);
  [[nodiscard]] Query query_for_cluster(Query query);
  // Returns nothing if the attempt has only read. Reads of one revision need no commit.
  [[nodiscard]] std::optional<Commit> prepare_commit();

  // The caller of these holds the mutex.
  // Returns whether the attempt may buffer these further bytes.
  [[nodiscard]] bool has_room(std::size_t bytes);
  // Returns whether the attempt has written or deleted the key.
  [[nodiscard]] bool is_own(const std::string& key) const;
  // Applies the attempt's increment of this key, if there is one, to what the cluster has.
  [[nodiscard]] Result<void> add_own_amount(const std::string& key,
                                            std::optional<kv::ScanItem>& item) const;
  // The first answer sets the revision. A read that began before it may have to be repeated.
  [[nodiscard]] bool accepts(Revision revision);
  // Applies the attempt's writes to the scanned keys, and adds the conditions for their range.
  [[nodiscard]] Result<Entries> merge(const Query& query, const Scanned& scanned);
  [[nodiscard]] std::string encode() const;

  const std::vector<Guard> guards_;
  const Clock::time_point until_;
  const CallOptions call_;
  const int number_;
  std::atomic<bool> is_outdated_ = false;

  std::mutex mutex_;  // guards what follows
  std::optional<Revision> revision_;
  kv::TransactionWriter conditions_;
  std::map<std::string, std::optional<kv::ScanItem>> read_;
  // Writes that apply after `removed_`. A key without a Put is deleted.
  std::map<std::string, std::optional<Put>> written_;
  std::vector<kv::KeyRange> removed_;
  std::vector<RangeDeletion> deletions_;
  std::map<std::string, Addition> added_;  // No key of these is_own().
  AttemptMessages messages_;
  std::size_t buffered_bytes_ = 0;  // at least those of its writes
  std::atomic<bool> is_oversized_ = false;
};

}  // namespace paxledger::client
