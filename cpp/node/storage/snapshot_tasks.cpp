#include "node/storage/snapshot_tasks.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "base/invariant.hpp"
#include "engine/checkpoints/snapshot.hpp"
#include "node/clock.hpp"
#include "node/storage/snapshot_pace.hpp"
#include "storage/recovery/quarantine.hpp"

namespace paxledger::node {

SnapshotTasks::SnapshotTasks(storage::Disk& disk, storage::DirectoryPaths paths,
                             std::string archive, std::unique_ptr<storage::SnapshotStore> store,
                             storage::LogThread& log, storage::BlockThread& blocks,
                             HistoryKeeper& history, const storage::BlockStore::Extent& extent,
                             EventMailbox& events)
    : disk_(disk),
      paths_(std::move(paths)),
      archive_(std::move(archive)),
      store_(std::move(store)),
      log_(log),
      blocks_(blocks),
      history_(history),
      events_(events),
      first_block_(extent.first),
      pruned_(read_pruned()) {
  note_use(extent, 0);
  note_free_space();
}

void SnapshotTasks::push(Event event) {
  const bool taken = events_.push(std::move(event));
  invariant(taken, "the event loop bounds the work that it asks for");
}

void SnapshotTasks::report_loss(Height newest_before) {
  if (newest() < newest_before) push(SnapshotsUpdated{SnapshotsUpdated::Cause::lost});
}

void SnapshotTasks::write(engine::StateCopy copy, bool is_repairing) {
  const auto shared = std::make_shared<engine::StateCopy>(std::move(copy));
  blocks_.write([this](storage::BlockStore& /*blocks*/) { return history_.save(); });
  blocks_.sync([this, shared, is_repairing](Height /*synced*/) {
    thread_.run([this, shared, is_repairing] {
      const SnapshotsUpdated updated{write_now(std::move(*shared))};
      if (updated.cause == SnapshotsUpdated::Cause::written && !is_repairing) {
        (void)storage::clean_quarantine(disk_, paths_.quarantine());  // may hold a large snapshot
      }
      push(updated);
    });
  });
}

void SnapshotTasks::count(const std::vector<ledger::Block>& appended) {
  for (const ledger::Block& block : appended) {
    appended_bytes_ += ledger::kHeaderBytes + block.ops.size();
  }
}

storage::Pace SnapshotTasks::pace_by(std::function<std::uint64_t()> bytes_done) {
  return [this, bytes_done = std::move(bytes_done), began = monotonic_now(),
          appended = appended_bytes_.load()] {
    const auto elapsed_us =
        static_cast<std::uint64_t>((monotonic_now() - began) / std::chrono::microseconds(1));
    const auto pause =
        snapshot_pause(bytes_done(), appended_bytes_ - appended, elapsed_us, is_signer_busy_);
    hurries_ = waiting_clients_ > 0 || pause.count() == 0;
    return thread_.sleep(hurries_ ? std::chrono::microseconds(0) : pause);
  };
}

SnapshotsUpdated::Cause SnapshotTasks::write_now(engine::StateCopy copy) {
  const Instant began = monotonic_now();
  const Height height = copy.height();
  spdlog::info("begins the snapshot of height {}", height.value());
  engine::SnapshotEncoder encoder(std::move(copy), storage::kSnapshotPieceBytes);
  std::uint64_t written = 0;
  const auto next = [&] {
    // Linux lets a running thread keep its processor for milliseconds, whatever its priority.
    auto piece = encoder.next([this] {
      if (!hurries_) std::this_thread::yield();
    });
    if (piece) written += piece->size();
    return piece;
  };
  const auto pace = [&encoder, pause = pace_by([&written] { return written; })] {
    return encoder.is_intact() ? pause() : Error{ErrorCode::damaged, "memory is corrupt"};
  };
  const auto bytes = store_->write(height, next, pace);
  if (!encoder.is_intact()) return SnapshotsUpdated::Cause::corrupt_memory;
  if (!bytes) {
    if (bytes.error().code != ErrorCode::shutting_down) {
      spdlog::error("cannot write the snapshot of height {}: {}", height.value(),
                    bytes.error().message);
    }
    return SnapshotsUpdated::Cause::failed;
  }
  spdlog::info("wrote the snapshot of height {}: {} KiB in {} ms", height.value(), *bytes >> 10,
               (monotonic_now() - began) / std::chrono::milliseconds(1));
  return SnapshotsUpdated::Cause::written;
}

void SnapshotTasks::read(const engine::LoadSnapshot& wanted) {
  blocks_.call([this, wanted](storage::BlockStore& /*blocks*/) -> Result<void> {
    const Height before = newest();
    push(SnapshotRead{wanted.to, store_->read(wanted.height, wanted.offset)});
    report_loss(before);
    return {};
  });
}

void SnapshotTasks::receive(const paxos::SnapshotPiece& piece) {
  if (is_receiving_.exchange(true)) return;
  blocks_.call([this, piece](storage::BlockStore& /*blocks*/) -> Result<void> {
    auto received = store_->receive({piece.height, piece.offset, piece.bytes});
    is_receiving_ = false;
    push(SnapshotReceived{piece.height, std::move(received)});
    return {};
  });
}

void SnapshotTasks::verify(RequestKey request, bool while_repairing) {
  ++verifications_;
  blocks_.verify([this, request, while_repairing](Result<storage::VerifyReport> report) {
    --verifications_;
    ++waiting_clients_;
    thread_.run(
        [this, event = ChainVerified{request, while_repairing, std::move(report)}]() mutable {
          --waiting_clients_;
          const Height before = newest();
          if (auto problems = store_->verify()) {
            event.snapshot_problems = std::move(*problems);
          } else if (event.report && event.report->intact()) {
            event.report = problems.error();
          }
          report_loss(before);
          push(std::move(event));
        });
  });
}

void SnapshotTasks::quarantine_from(Height first) {
  stop();
  blocks_.call([this, first](storage::BlockStore& /*blocks*/) -> Result<void> {
    const auto moved = store_->quarantine_from(first);
    // Fatal also on a full disk: the next start would use the snapshot.
    return moved ? moved : Error{ErrorCode::io, moved.error().message};
  });
}

}  // namespace paxledger::node
