// What the upkeep needs from the program that runs it. A node provides threads and sockets, and the
// simulator takes turns.
#pragma once

#include <cstdint>
#include <functional>

#include "base/result.hpp"
#include "base/time.hpp"
#include "core/engine/io.hpp"
#include "disk/storage/notice.hpp"
#include "disk/upkeep/status.hpp"

namespace paxledger::upkeep {

// The jobs of one lane run one after the other. Different lanes may run at the same time.
enum class Lane : std::uint8_t { snapshots, repair, compression, scrub, messages };
inline constexpr std::size_t kLanes = 5;

// Work on at most one file. It touches neither the block store nor the store of the history.
struct Job {
  Lane lane = Lane::snapshots;
  Duration delay{0};           // how long the lane rests before the work
  std::function<void()> work;  // runs in the lane
  std::function<void()> done;  // runs afterwards, in the thread of the Upkeep
};

// No function may call the Upkeep before it returns. A host drops all waiting jobs before it
// destroys the Upkeep.
class Host {
 public:
  virtual ~Host() = default;

  // Jobs call these four too.
  [[nodiscard]] virtual Instant now() const = 0;
  // Sleeps within a job of this lane. Errors: shutting_down.
  virtual Result<void> pause(Lane lane, Duration time) = 0;
  // Lets other threads use the processor.
  virtual void yield() = 0;
  // Whether the node hashes its state just now, which is more urgent than the chores.
  [[nodiscard]] virtual bool is_signer_busy() const = 0;

  virtual void run(Job job) = 0;
  // The message may be lost.
  virtual void send(NodeId to, paxos::UpkeepMessage message) = 0;
  // Passes SnapshotsChanged, SnapshotWanted, SlotWanted, OwnBlocksFound or CleanupWanted to the
  // replica, in order.
  virtual void tell_replica(engine::Input input) = 0;
  // Asks for one call of Upkeep::offer_state().
  virtual void want_state() = 0;
  // Syncs the blocks, trims the log, and calls Log::forget(mark), now or later. Returns whether the
  // log has forgotten; the upkeep asks again until then.
  virtual bool renew_log(Height mark) = 0;
  // See Log::awaited_slot().
  [[nodiscard]] virtual Slot awaited_slot() const = 0;
  [[nodiscard]] virtual std::uint64_t free_bytes() const = 0;

  virtual void log(storage::Notice notice) = 0;
  virtual void publish(const Status& status) = 0;
  // The state no longer matches its hashes. The host builds it again from the disk.
  virtual void on_corrupt_memory() = 0;
  // A write or sync of the block store failed. The host ends the process.
  virtual void on_disk_failed(const Error& error) = 0;
};

}  // namespace paxledger::upkeep
