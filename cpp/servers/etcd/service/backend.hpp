// The cluster behind the front, as calls that a coroutine can await.
//
// Each call goes to the Paxledger client, and its answer is posted back to the front's loop. The
// backend remembers the highest revision of any answer, and repeats a local read that a lagging
// node has answered from an older state. It also caches the *rules*: etcd's users, roles and
// alarms, which the cluster stores. context.hpp explains how a call makes sure that they are
// current.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <string_view>

#include "client/transport/client.hpp"
#include "etcd/api/messages.hpp"
#include "servers/etcd/auth/auth_record.hpp"
#include "servers/etcd/auth/rules.hpp"
#include "servers/etcd/service/async.hpp"
#include "servers/etcd/service/memory.hpp"
#include "servers/etcd/service/page_counts.hpp"

namespace paxledger::etcd {

struct ViewOptions {
  bool is_local = false;
  std::optional<Revision> revision;
  bool is_page = false;
  // A read of the newest state fails with Reason::fronts_changed if the cluster has newer rules.
  const Rules* rules = nullptr;
  // The read is cancelled when this call closes.
  Call* caller = nullptr;
};

// Returns the name of the cluster from a node's answer to `status`.
[[nodiscard]] Result<std::string> cluster_name_in(const client::Outcome& status);

// The state of the cluster at one moment.
struct Present {
  Revision revision;
  Revision compacted;  // core/kv/commands/compaction.hpp

  // Fails with etcd's error if the revision is compacted or in the future.
  [[nodiscard]] Result<void> check(Revision wanted) const;
};

// Invariants:
//  1. No read sees an older state than an earlier reply, whichever node answers.
//  2. All replies but those of status() come from one cluster.
class Backend {
 public:
  // `own_key`: the public key of the client, or empty.
  Backend(Loop& loop, client::Client& client, std::string_view own_key, bool requires_auth,
          AuthRecord auth_record);

  [[nodiscard]] Loop& loop() const { return *loop_; }
  [[nodiscard]] Memory& memory() { return memory_; }
  [[nodiscard]] const client::Options& options() const { return client_->options(); }
  [[nodiscard]] const std::string& own_key() const { return own_key_; }
  [[nodiscard]] bool has_keys() const { return !client_->options().secret_key.empty(); }

  // An empty etcd has the revision 1, and an empty Paxledger 0. This raises that, and reads the
  // rules. It fails with Reason::front_locked while the front may serve nobody.
  Async<Result<void>> begin(bool is_local = false);
  [[nodiscard]] bool has_begun() const { return rules_ && newest_ != Revision(0); }
  // The rules are at least as new as the state of the last present(). Precondition: has_begun().
  [[nodiscard]] const std::shared_ptr<const Rules>& rules() const { return rules_; }

  // Fails if these settings have no authentication, although the front requires it or has seen it.
  // It also fails if they have, and a restart would forget that.
  [[nodiscard]] Result<void> check_protection(const Settings& settings) const;
  [[nodiscard]] bool requires_auth() const { return requires_auth_; }
  [[nodiscard]] const AuthRecord& auth_record() const { return auth_record_; }

  // Another cluster has replaced this one. Calls `on_abandon`; all later requests fail.
  void abandon();
  std::list<std::function<void()>> on_abandon;
  void close() { client_->close(); }
  // Runs a function that may block, on another thread.
  Async<bool> off_loop(const std::function<bool()>& work);

  Async<client::Outcome> execute(const kv::Operation& operation, std::string_view via = {});
  Async<client::Outcome> commit(std::string_view transaction, std::string_view via);
  Async<client::Outcome> view(const SharedBytes& transaction, const ViewOptions& options);
  // Reads the newest and the compacted revision, and reloads the rules if they have changed. It
  // also fails if the front's user may not read `keys`.
  Async<Result<Present>> present(bool is_local = false, const kv::KeyRange* keys = nullptr,
                                 Call* caller = nullptr);
  // Calls present() only to notice new rules or a replaced cluster. Returns whether it succeeded.
  Async<bool> refresh();
  Async<Result<kv::ChangePage>> changes(const kv::ChangeQuery& query, Duration wait);
  Async<Result<kv::LeasePage>> leases(const kv::LeaseQuery& query, Call* caller = nullptr);
  // Asks this node, or any node, for its status as JSON.
  Async<client::Outcome> status(std::optional<std::size_t> endpoint);
  // Asks the leader, which is at this endpoint, to hand over to a node.
  Async<client::Outcome> lead(std::size_t endpoint, std::uint32_t node);
  [[nodiscard]] std::size_t endpoints() const { return client_->options().endpoints.size(); }
  [[nodiscard]] std::size_t first_endpoint() const {
    return client_->options().order.empty() ? 0 : client_->options().order.front();
  }
  void prefer(std::size_t endpoint) { client_->prefer(endpoint); }

  // Returns the highest revision of any reply so far.
  [[nodiscard]] Revision newest() const { return newest_; }
  [[nodiscard]] ResponseHeader header(Revision revision) const;
  ResponseHeader identity;  // all but the revision
  PageCounts page_counts;
  // Commands that are under way, and those that got no result.
  std::uint64_t pending_writes = 0;
  std::uint64_t failed_writes = 0;

 private:
  // Returns the client, and lets it send the requests of this turn of the loop together.
  client::Client& gathering();
  Async<Result<void>> load_rules(bool is_local);
  void end_write(const client::Outcome& outcome);
  Async<client::Outcome> read(const wire::ViewRequest& request, Call* caller);
  [[nodiscard]] client::CallOptions read_options(Call* caller) const;
  // For requests that need no old state: there, `pruned` means that the cluster is another one.
  [[nodiscard]] ErrorCode abandon_if_pruned(ErrorCode code);

  Loop* loop_;
  client::Client* client_;
  client::CallOptions tied_ = client::CallOptions().tied();
  std::string own_key_;
  std::string own_mark_;
  bool requires_auth_;
  AuthRecord auth_record_;
  int savings_ = 0;  // of that record, which are under way
  std::shared_ptr<const Rules> rules_;
  Memory memory_;
  std::atomic<std::size_t> arrived_bytes_ = 0;  // of reads that wait for the loop
  Revision newest_;
  bool is_gathering_ = false;
};

}  // namespace paxledger::etcd
