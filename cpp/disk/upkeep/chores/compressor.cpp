#include "disk/upkeep/chores/compressor.hpp"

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

}  // namespace

Task<> compress_block_files(Context& context) {
  constexpr int kTicksAfterFailure = 60;
  Height after;                // One file that fails does not hold up the later ones.
  std::optional<Pacer> pacer;  // One schedule covers all files of a backlog.
  for (;;) {
    const auto work =
        context.situation.may_compress ? context.blocks.begin_compression(after) : std::nullopt;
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
