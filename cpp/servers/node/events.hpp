// Messages of other threads to the event loop.
#pragma once

#include <future>
#include <optional>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/engine/io.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "disk/storage/snapshots/snapshot_store.hpp"
#include "network/net/polling/wakeup.hpp"
#include "servers/node/http/report.hpp"
#include "servers/node/service/block_reads.hpp"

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

// Every file was read and checked, for the client request `request`.
struct ChainVerified {
  RequestKey request;
  bool while_repairing = false;  // blocks were missing when the verification started
  Result<storage::VerifyReport> report;
};

// A frame of a snapshot was read for the peer `to`.
struct SnapshotRead {
  NodeId to;
  Result<storage::SnapshotFrame> frame;
  std::optional<engine::SnapshotsChanged> changed;  // The read found the newest one damaged.
};

// A frame of a peer's snapshot was stored.
struct SnapshotReceived {
  Height height;
  Result<storage::SnapshotStore::Received> state;
};

// The next four events are the calls of upkeep::Host that need the event loop.
struct UpkeepSends {
  paxos::Envelope envelope;
};
struct UpkeepTells {
  engine::Input input;
};
struct StateWanted {};
struct MemoryCorrupt {};

// The status of the node shows the backup of which this client has told it.
struct BackupNoted {
  RequestKey request;
};

using UpkeepEvent = std::variant<SnapshotRead, SnapshotReceived, UpkeepSends, UpkeepTells,
                                 StateWanted, MemoryCorrupt, BackupNoted>;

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
                 UpkeepEvent, StateSigned, LostWritesChanged, ReportWanted>;
using EventMailbox = net::Mailbox<Event>;

}  // namespace paxledger::node
