// Reads keys of an etcd, and writes them under the condition of their revisions.
//
// A write whose answer is lost may have been applied, or may yet be. So commit() then reads the
// keys. If they have what it wrote, it has succeeded. If they are unchanged, it sends the write
// again; the conditions let only one of the two copies take effect. If others have written since
// and the keys do not tell, the outcome is reported as unknown.
//
// etcd also applies some writes that it answers with "database space exceeded", since it checks its
// quota a second time. So commit() reads the keys after that answer too.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "etcd/client/client.hpp"
#include "undo/kube/objects/store.hpp"

namespace paxledger::undo {

// Errors of all calls: those of etcd::Client. Threads: one at a time.
class LiveEtcd {
 public:
  struct State {
    Revision revision;
    std::vector<std::optional<kv::ScanItem>> items;  // in the order of the keys
  };

  // The user of etcd must be allowed to read `own_key`, which need not exist.
  LiveEtcd(etcd::Client client, std::string own_key, std::size_t operations_max)
      : client_(std::move(client)), own_key_(std::move(own_key)), operations_max_(operations_max) {}

  [[nodiscard]] etcd::Client& client() { return client_; }
  // Returns "etcd at URL (cluster ID)". Precondition: a call has succeeded.
  [[nodiscard]] std::string text() const;
  // Returns the highest revision that an answer has had.
  [[nodiscard]] Revision seen() const { return seen_; }

  // Tells whether etcd has applied a write, and yet raised the alarm NOSPACE.
  [[nodiscard]] bool has_raised_alarm() const { return has_raised_alarm_; }

  // Errors: unverified, if it is lower than before.
  Result<Revision> revision();
  // read() and scan() read one state, by default the present.
  Result<State> read(const std::vector<std::string>& keys, std::optional<Revision> at = {});
  Result<Revision> scan(const kv::KeyRange& range, std::optional<Revision> at,
                        const kube::Store::ItemVisitor& visit);
  // Writes all or nothing. The error is `timeout` if it is unknown which.
  kube::Commit commit(const std::vector<kube::Write>& writes);

 private:
  Result<std::optional<Revision>> send(const std::vector<kube::Write>& writes);
  Result<std::optional<Revision>> find_effect(const std::vector<kube::Write>& writes,
                                              const State& present);
  kube::Commit settle(const std::vector<kube::Write>& writes, Error timeout);
  kube::Commit settle_full(const std::vector<kube::Write>& writes);

  etcd::Client client_;
  std::string own_key_;
  std::size_t operations_max_;
  Revision seen_;
  bool has_raised_alarm_ = false;
};

[[nodiscard]] std::vector<std::string> keys_of(const std::vector<kube::Write>& writes);
// Tells whether the condition of a write holds for this entry of its key.
[[nodiscard]] bool is_expected(const kube::Write& write, const std::optional<kv::ScanItem>& item);

}  // namespace paxledger::undo
