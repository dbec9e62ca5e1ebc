// Requests and replies of clients (docs/spec/client-protocol.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/kv/changes/change_page.hpp"
#include "core/kv/changes/diff.hpp"
#include "core/kv/changes/past.hpp"
#include "core/kv/consistency.hpp"
#include "core/kv/entry.hpp"
#include "core/kv/leases/lease_list.hpp"
#include "core/kv/runs/message_page.hpp"
#include "core/kv/topics/topic_list.hpp"

namespace paxledger::wire {

// Runs a command (core/kv/commands/command.hpp) through the log. A `ledger` read is a kv::Read.
struct ExecuteRequest {
  std::uint64_t id = 0;         // chosen by the client, returned in the reply
  std::uint32_t budget_ms = 0;  // the client gives up after this many milliseconds
  SharedBytes command;
};
struct GetRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  kv::Consistency consistency = kv::Consistency::linearizable;
  SharedBytes key;
};
// Keys that start with `prefix` and are greater than `after`. This is the scan of release 0.1.0;
// newer clients send a ViewRequest.
struct ScanRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  kv::Consistency consistency = kv::Consistency::linearizable;
  SharedBytes prefix;
  SharedBytes after;
  std::uint32_t count_max = 1000;  // at most 4096
  Height at;                       // of the page before, from the same node; 0: the newest state
};
// The entries from `from` up to, but without, `to`, as an encoded kv::Proof. Linearizable.
struct ProveRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  SharedBytes from;
  SharedBytes to;          // empty: no end
  Height known;            // of the checkpoint that the client remembers, or 0
  Height at;               // as of a scan
  bool knows_runs = true;  // as in WatchRequest
};
// Reads encoded blocks (core/ledger/block.hpp) from the node's disk.
struct ChainRequest {
  std::uint64_t id = 0;
  Height first;                 // from 1
  std::uint32_t bytes_max = 0;  // at most 4 MiB; at least one block is sent if there is one
  std::uint32_t budget_ms = 0;
  bool with_outcomes = false;
};
// Runs a transaction without writes (core/kv/transactions/transaction.hpp), and leaves no block
// behind. The reply has its results, and the revision of the state.
struct ViewRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  kv::Consistency consistency = kv::Consistency::linearizable;
  SharedBytes transaction;
  std::optional<Revision> revision;  // nothing: the newest
  bool is_page = false;              // the results may end early, instead of being too large
};
// Linearizable.
struct HistoryRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  kv::PastQuery query;
};
// Linearizable. The value of the reply is a kv::DiffPage.
struct DiffRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  kv::DiffQuery query;
};
// Waits up to `wait_ms` for changes. An answer without any is linearizable.
struct WatchRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  kv::ChangeQuery query;
  std::uint32_t wait_ms = 0;
  bool is_turn = false;  // the range is that of a group, and it waits for a message to take
  // The client knows that messages are not keys. Nodes of 0.6.0 lack this kind of request.
  bool knows_runs = true;
};

// Waits up to `wait_ms` for messages. The value of the reply is a kv::MessagePage, and its revision
// is the newest one of the node. It is linearizable, except for messages that it has waited for.
struct MessagesRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  kv::MessageQuery query;
  std::uint32_t wait_ms = 0;
};

// Linearizable. The value of the reply is a kv::TopicPage.
struct TopicsRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  kv::TopicQuery query;
};

// Linearizable. The value of the reply is a kv::LeasePage.
struct LeasesRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  kv::LeaseQuery query;
};

// Queries or controls the node itself. `argument` and the reply are JSON. Actions: "status",
// "queue", "verify", "fault" and "faults".
struct AdminRequest {
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;
  std::string action;
  std::string argument;
};

using ClientRequest =
    std::variant<ExecuteRequest, GetRequest, ScanRequest, ChainRequest, AdminRequest, ProveRequest,
                 ViewRequest, HistoryRequest, WatchRequest, LeasesRequest, DiffRequest,
                 TopicsRequest, MessagesRequest>;

// Answers Execute, Get, View, Prove, Leases, Topics, Messages, Diff and Admin (`value` is its
// JSON), and any request that failed.
struct ValueReply {
  std::uint64_t id = 0;
  ErrorCode code = ErrorCode::ok;
  Revision revision;  // of the key, if there is one; with `pruned`, Error::history_start
  Height height;      // of the node; for local reads the height that was read
  SharedBytes value;
  std::string message;  // what went wrong, for people
  NodeId leader;        // if the request failed: the leader, or kNobody
  Reason reason = Reason::none;

  [[nodiscard]] static ValueReply of(const Error& error, std::uint64_t id = 0) {
    return {.id = id,
            .code = error.code,
            .revision = Revision(error.history_start),
            .message = error.message,
            .reason = error.reason};
  }
};

struct ScanReply {
  std::uint64_t id = 0;
  Height height;
  bool more = false;  // continue with `after` set to the last key
  std::vector<kv::ScanItem> items;
};
struct ChainReply {
  std::uint64_t id = 0;
  Height first;
  Height head;  // the node's height
  std::vector<SharedBytes> blocks;
  // If they were asked for: one for each block (core/kv/commands/outcome.hpp); empty where they are
  // unknown.
  std::optional<std::vector<SharedBytes>> outcomes;
};
struct HistoryReply {
  std::uint64_t id = 0;
  Height height;
  kv::PastPage page;
};

struct ChangesReply {
  std::uint64_t id = 0;
  Height height;
  kv::ChangePage page;
};

using ClientReply = std::variant<ValueReply, ScanReply, ChainReply, HistoryReply, ChangesReply>;

}  // namespace paxledger::wire
