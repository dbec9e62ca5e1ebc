// Reads several times from one state of the cluster, for coroutines that run under the lock of the
// Background. Await each call in the statement that makes it.
#pragma once

#include "client/transport/async_calls.hpp"
#include "client/transport/background.hpp"
#include "core/kv/entry.hpp"

namespace paxledger::client {

class StateReader {
 public:
  struct Found {
    std::vector<kv::ScanItem> items;
    std::uint64_t count = 0;  // of all keys in the range, if Wanted::count is set
    bool more = false;
  };
  struct Wanted {
    kv::KeyRange range;
    std::uint32_t limit = 1;
    bool keys_only = true;
    bool count = false;
  };

  // Without a revision, the first read chooses the present one.
  StateReader(Background& background, CallOptions call, std::optional<Revision> revision = {})
      : background_(background), call_(std::move(call)), revision_(revision) {}

  // Reads the first keys of a range. A page may end before the limit.
  Async<Result<Found>> first(const Wanted& wanted);
  // Reads single keys with their values. A page may end early, but has at least one key.
  Async<Result<std::vector<std::optional<kv::ScanItem>>>> page_of(
      const std::vector<std::string>& keys);
  // Reads one key with its value.
  Async<Result<std::optional<kv::ScanItem>>> get(const std::string& key);
  // Lists the present topics, as list_topics() does.
  Async<Result<kv::TopicPage>> topics(const std::string& prefix);

  // Precondition: it was named, or a read has succeeded.
  [[nodiscard]] Revision revision() const { return revision_.value_or(Revision()); }

 private:
  Async<Result<std::vector<Found>>> read(const kv::TransactionWriter& gets);

  Background& background_;
  CallOptions call_;
  std::optional<Revision> revision_;
};

}  // namespace paxledger::client
