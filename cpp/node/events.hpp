// Messages of other threads to the event loop.
#pragma once

#include <future>
#include <optional>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "engine/io.hpp"
#include "net/polling/wakeup.hpp"
#include "node/clients/block_reads.hpp"
#include "node/http/report.hpp"
#include "storage/recovery/verify.hpp"
#include "storage/snapshots/snapshot_store.hpp"

namespace paxledger::node {

// Blocks were read from the block files, for the peer `to`; or, if that is kNobody, for the client
// request `request`.
struct BlocksRead {
  NodeId to;
  RequestKey request;
  Height first;
  Result<std::vector<SharedBytes>> blocks;
  std::optional<std::vector<SharedBytes>> outcomes;  // as in wire::ChainReply
};

// The history was read, for a client.
struct HistoryAnswered {
  ClientBlockRead read;
  Result<HistoryPage> page;

  [[nodiscard]] bool is_unfinished() const {
    return page && std::holds_alternative<Unfinished>(*page);
  }
};

// The blocks up to this height are on disk.
struct BlocksDurable {
  Height through;
};

// Every block on disk was read and checked, for the client request `request`.
struct ChainVerified {
  RequestKey request;
  bool while_repairing = false;  // blocks were missing when the verification started
  Result<storage::VerifyReport> report;
  std::vector<storage::Problem> snapshot_problems;  // these files are in quarantine now
};

// Writing a snapshot ended, or the newest one was lost.
struct SnapshotsUpdated {
  enum class Cause : std::uint8_t { written, failed, corrupt_memory, lost };
  Cause cause = Cause::written;
};

// A frame of a snapshot was read for the peer `to`.
struct SnapshotRead {
  NodeId to;
  Result<storage::SnapshotFrame> frame;
};

// A frame of a peer's snapshot was stored.
struct SnapshotReceived {
  Height height;
  Result<storage::SnapshotStore::Received> state;
};

struct PruningFailed {
  Error error;
};

using SnapshotEvent = std::variant<SnapshotsUpdated, SnapshotRead, SnapshotReceived, PruningFailed>;

// A copy of the state was hashed and signed.
struct StateSigned {
  std::uint64_t replica = 0;  // which one asked for it: a repair starts a new one
  engine::StateHashed result;
};

// The lost files were listed: at the start, after one was written, or after a dismissal.
struct LostWritesChanged {
  Height through;                       // the highest block in them; 0 if there is none
  std::optional<RequestKey> dismissal;  // of a client
  Result<void> dismissed;
};

// The HTTP server waits for a report.
struct ReportWanted {
  std::promise<Report> answer;
};

using Event =
    std::variant<BlocksRead, HistoryAnswered, BlocksDurable, engine::DirectoryRaised, ChainVerified,
                 SnapshotEvent, StateSigned, LostWritesChanged, ReportWanted>;
using EventMailbox = net::Mailbox<Event>;

}  // namespace paxledger::node
