#include "disk/upkeep/chores/compressor.hpp"

#include <algorithm>

#include "base/try.hpp"

namespace paxledger::upkeep {
namespace {

using Compression = storage::BlockStore::Compression;

// Runs as a job. Returns the size of the compressed file, or nothing if the file stays plain.
Result<std::optional<std::uint64_t>> compress_if_it_shrinks(Context& context, Pacer& pacer,
                                                            const storage::Pace& pace,
                                                            const Compression& work) {
  const std::uint64_t piece_bytes = context.options.compressed_piece_bytes;
  ASSIGN_OR_RETURN(shrinks, storage::would_shrink(context.disk, work.path, piece_bytes));
  if (!shrinks) {
    RETURN_IF_ERROR(pacer.step(work.plain_bytes));  // The backlog has become that much shorter.
    return std::optional<std::uint64_t>();
  }
  ASSIGN_OR_RETURN(
      bytes, storage::compress_block_file(context.disk, work.path, work.target, pace, piece_bytes));
  return std::optional(bytes);
}

Task<> compress_one(Context& context, Pacer& pacer, const Compression& work) {
  // A step that frees space counts as much as one that compresses.
  const storage::Pace pace = [&context, &pacer] {
    context.host.yield();
    return pacer.step(context.options.compressed_piece_bytes);
  };
  const auto compress = [&] { return compress_if_it_shrinks(context, pacer, pace, work); };
  const auto bytes = co_await context.run(Lane::compression, compress);
  if (bytes && !*bytes) {
    context.blocks.leave_plain(work);
    co_return Result<void>();
  }

  // While the plain file is open, the rename does not free all its space at once.
  const auto plain = context.disk.open(work.path, storage::Disk::Access::write);
  const auto size = bytes ? *bytes : std::nullopt;
  CO_RETURN_IF_ERROR(context.blocks.end_compression(work, size));
  if (!bytes) co_return bytes.error();
  const auto free_space = [&] {
    if (plain) storage::free_steadily(**plain, pace);
    return Result<void>();
  };
  co_return co_await context.run(Lane::compression, free_space);
}

// Compression is the largest part of what a node does for a message. So it waits while blocks
// arrive fast, and for files that will soon be pruned. A lack of room ends both.
class Timing {
 public:
  explicit Timing(const Context& context) : context_(context), measured_at_(context.host.now()) {}

  // Returns the height above which files are worth compressing now, if any are.
  std::optional<Height> worthwhile_above() {
    constexpr std::uint64_t kBusyBytesPerTick = std::uint64_t{8} << 20;
    if (!context_.situation.may_compress) return std::nullopt;
    measure();
    const std::uint64_t needed = context_.options.copy_reserve_bytes + context_.status.block_bytes;
    if (context_.lacks_room() || context_.status.free_bytes < needed) return Height(0);
    if (bytes_per_tick_ > kBusyBytesPerTick) return std::nullopt;
    if (!context_.options.archive.empty()) return Height(0);
    const bool is_held_by_pin = context_.situation.pin < context_.first_by_policy();
    if (turns_over_soon() && !is_held_by_pin) return std::nullopt;
    return below_kept_files();
  }

 private:
  void measure() {
    const Instant now = context_.host.now();
    const auto ticks = static_cast<std::uint64_t>((now - measured_at_) / context_.options.tick);
    if (ticks == 0) return;
    const std::uint64_t appended = context_.blocks.appended_bytes();
    bytes_per_tick_ = (appended - std::exchange(appended_bytes_, appended)) / ticks;
    measured_at_ = now;
  }

  [[nodiscard]] bool turns_over_soon() const {
    constexpr std::uint64_t kTicksSoon = 300;
    const auto& bytes_max = context_.blocks.options().history.bytes_max;
    return bytes_max && *bytes_max < kTicksSoon * bytes_per_tick_;
  }

  // Returns the height below the oldest file that is not due for pruning.
  [[nodiscard]] Height below_kept_files() const {
    Height below;
    for (const auto& file : context_.blocks.extent().files) {
      if (file.first <= context_.first_to_keep()) below = height_below(file.first);
    }
    return below;
  }

  const Context& context_;
  Instant measured_at_;
  std::uint64_t appended_bytes_ = 0;  // at that time
  std::uint64_t bytes_per_tick_ = 0;
};

}  // namespace

Task<> compress_block_files(Context& context) {
  constexpr int kTicksAfterFailure = 60;
  Height after;                // One file that fails does not hold up the later ones.
  std::optional<Pacer> pacer;  // One schedule covers all files of a backlog.
  Timing timing(context);
  for (;;) {
    const std::optional<Height> above = timing.worthwhile_above();
    const auto work =
        above ? context.blocks.begin_compression(std::max(after, *above)) : std::nullopt;
    if (!work) {
      after = Height(0);
      pacer.reset();
      const std::uint64_t ticks = context.ticks;
      while (context.ticks == ticks) co_await context.next_event();
      continue;
    }
    after = work->first;
    if (!pacer) pacer.emplace(context.host, context.pace, Lane::compression);
    const auto compressed = co_await compress_one(context, *pacer, *work);
    if (compressed || work->first < context.blocks.first()) continue;

    context.error("cannot compress " + work->path + ": " + compressed.error().message);
    if (compressed.error().code == ErrorCode::io) (void)context.blocks.inspect(work->first);
    pacer.reset();
    const Instant again = context.after_ticks(kTicksAfterFailure);
    while (context.host.now() < again) co_await context.next_event();
  }
}

}  // namespace paxledger::upkeep
