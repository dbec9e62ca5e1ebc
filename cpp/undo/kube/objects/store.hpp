// What this module needs of a cluster. All calls block. Unit tests use a store in memory.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "core/kv/changes/diff.hpp"
#include "core/kv/entry.hpp"

namespace paxledger::client {
class Client;
}

namespace paxledger::kube {

struct StoredObject {
  SharedBytes value;
  Revision revision;  // of its write; 0 in a backup
};

// The keys and values of a backup.
using Backup = std::map<std::string, SharedBytes>;

struct Write {
  std::string key;
  Revision expected;                 // 0: the key must be absent
  std::optional<SharedBytes> value;  // nothing: it is only a condition, or a removal
  bool removes = false;
};

struct Deletion {
  Revision revision;
  StoredObject last;  // the version that it has removed, which may be terminating
};

// A commit has neither a revision nor an error if a key did not have its expected revision.
struct Commit {
  std::optional<Revision> revision;
  std::optional<Error> error;
  // The error had no effect. Its message leaves that out, since earlier commits may have had one.
  bool is_refused = false;
  bool is_too_large = false;  // refused, but fewer writes may pass
};

// Errors of all calls: those of the client; pruned, for the past.
class Store {
 public:
  using ItemVisitor = std::function<bool(const kv::ScanItem&)>;
  using DifferenceVisitor = std::function<void(const kv::Difference&)>;

  virtual ~Store() = default;

  virtual Result<Revision> revision_at(const kv::Moment& moment) = 0;
  // Errors: pruned, if a restore was still copying these keys, so that some only seem to be absent.
  virtual Result<void> check_known(const kv::KeyRange& range, Revision revision) = 0;
  // Reads the present versions from one state.
  virtual Result<std::vector<std::optional<StoredObject>>> get_many(
      std::vector<std::string> keys) = 0;
  virtual Result<std::optional<StoredObject>> get_at(const std::string& key, Revision revision) = 0;
  // Visits the keys of a state, by default the present, for as long as `visit` returns true.
  virtual Result<void> scan(kv::KeyRange range, std::optional<Revision> revision,
                            const ItemVisitor& visit) = 0;
  // Reads one page of changes, the newest first.
  virtual Result<kv::PastPage> history(const kv::PastQuery& query) = 0;
  virtual Result<void> diff(const kv::KeyRange& range, Revision since, Revision until,
                            const DifferenceVisitor& visit) = 0;
  // Writes all or nothing.
  virtual Commit commit(const std::vector<Write>& writes) = 0;

  [[nodiscard]] virtual Timestamp now() const = 0;
  // Errors: shutting_down.
  virtual Result<void> pause(Duration duration) = 0;

  Result<std::optional<StoredObject>> get(const std::string& key);
  // Reads a key of a state with all its fields.
  Result<std::optional<kv::ScanItem>> get_item(const std::string& key,
                                               std::optional<Revision> revision);
  // Returns the newest deletion of a key after `since`, or nothing if the history has none.
  Result<std::optional<Deletion>> find_deletion(const std::string& key, Revision since);
  // Visits the changes after `since` and up to `until`, the newest first.
  Result<void> each_change(const kv::KeyRange& range, Revision since, Revision until,
                           const std::function<void(const kv::PastChange&)>& visit);
};

// Errors: shutting_down.
[[nodiscard]] Result<void> pause_unless_stopped(Duration duration, const std::stop_token& stop);

// All calls of one store reach the same cluster, so use one for a plan and its writes. A request to
// `stop` ends its pauses. It must not be used on a thread of the client.
[[nodiscard]] std::unique_ptr<Store> store_of(client::Client& client, std::stop_token stop = {});

}  // namespace paxledger::kube
