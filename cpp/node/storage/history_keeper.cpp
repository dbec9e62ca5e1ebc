#include "node/storage/history_keeper.hpp"

#include <spdlog/spdlog.h>

#include <memory>
#include <utility>

#include "base/invariant.hpp"
#include "engine/state/applied_state.hpp"

namespace paxledger::node {
namespace {

constexpr std::size_t kLoadBytes = std::size_t{1} << 20;
constexpr std::size_t kOpenBlockBytesMax = std::size_t{16} << 20;  // between two reads

Result<HistoryPage> ask(history::Reader& reader, const HistoryRead& asked) {
  if (const auto* const long_read = std::get_if<LongRead>(&asked.query))
    return (*long_read)(reader);
  const auto as_page = [](auto page) -> Result<HistoryPage> {
    if (!page) return page.error();
    return HistoryPage(std::move(*page));
  };
  if (const auto* const watch = std::get_if<kv::ChangeQuery>(&asked.query))
    return as_page(reader.follow(*watch, asked.revision));
  history::Present present{asked.revision, {}};
  if (ByteReader in(asked.entry.view()); !in.empty()) present.entry = kv::read_entry(in);
  return as_page(reader.answer(std::get<kv::PastQuery>(asked.query), present));
}

}  // namespace

void HistoryKeeper::start(storage::BlockThread& blocks) {
  blocks_ = &blocks;
  blocks.call([this](storage::BlockStore& store) {
    derive_if_missing(store);
    return Result<void>();
  });
}

void HistoryKeeper::submit(std::vector<kv::BlockRecord> records) {
  const std::lock_guard lock(mutex_);
  std::ranges::move(records, std::back_inserter(submitted_));
}

Result<void> HistoryKeeper::follow(storage::BlockStore& blocks) {
  while (store_.last() < blocks.height()) {
    std::unique_lock lock(mutex_);
    invariant(!submitted_.empty(), "a record is submitted before its block");
    kv::BlockRecord record = std::move(submitted_.front());
    submitted_.pop_front();
    lock.unlock();
    // On a full disk the table grows only until no block fits either.
    auto added = store_.add(std::move(record));
    if (!added && added.error().code != ErrorCode::disk_full) return added;
  }
  return {};
}

Result<void> HistoryKeeper::prune(storage::BlockStore& blocks) {
  *open_blocks_ = {};
  return store_.prune(blocks.first());
}

Result<void> HistoryKeeper::cut(storage::BlockStore& blocks, Height first) {
  auto done = store_.cut(first);
  if (!done && done.error().code == ErrorCode::damaged) on_damage(blocks, done.error());
  return done;
}

// --- reads ---------------------------------------------------------------------------------------

std::vector<SharedBytes> HistoryKeeper::outcomes(storage::BlockStore& blocks, Height first,
                                                 std::size_t count) {
  std::vector<SharedBytes> outcomes(count);
  history::Reader reader(store_, {});
  for (std::size_t i = 0; i < count; ++i) {
    auto read = reader.outcomes(first.plus(i));
    if (!read) return on_damage(blocks, read.error()), outcomes;
    outcomes[i] = SharedBytes(std::move(*read));
  }
  return outcomes;
}

Result<HistoryPage> HistoryKeeper::answer(storage::BlockStore& blocks, const HistoryRead& asked) {
  return read<HistoryPage>(blocks, asked.revision,
                           [&asked](history::Reader& reader) { return ask(reader, asked); });
}

Result<void> HistoryKeeper::read(storage::BlockStore& blocks, Revision revision,
                                 const std::function<Result<void>(history::Reader&)>& work) {
  if (store_.table().span().revision < revision) {
    return Error{ErrorCode::repairing, "the newest blocks of this node wait for room on its disk"};
  }
  bool has_block_failed = false;
  const auto read_block = [&](Height height) -> Result<SharedBytes> {
    const auto found = blocks.read(height, 0);
    has_block_failed = !found;
    if (!found) return found.error();
    if (found->empty()) return Error{ErrorCode::repairing, "this node fetches its blocks again"};
    return found->front();
  };
  history::Reader reader(store_, {blocks.first(), read_block, open_blocks_});
  auto page = work(reader);
  if (!page || open_blocks_->memory_bytes > kOpenBlockBytesMax) *open_blocks_ = {};
  if (page || has_block_failed) return page;
  const ErrorCode code = page.error().code;
  if (code == ErrorCode::io || code == ErrorCode::damaged) {
    on_damage(blocks, page.error());
    return Error{ErrorCode::repairing, page.error().message};
  }
  if (code != ErrorCode::pruned || !is_deriving_) return page;
  return Error{ErrorCode::repairing, "this node derives the history of its older blocks"};
}

void HistoryKeeper::on_damage(storage::BlockStore& blocks, const Error& error) {
  spdlog::error("cannot read the history: {}", error.message);
  if (error.code != ErrorCode::damaged || is_deriving_) return;
  if (const auto dropped = store_.drop_segments(); !dropped) {
    spdlog::error("cannot remove the history: {}", dropped.error().message);
  }
  derive_if_missing(blocks);
}

// --- deriving the history of old blocks ----------------------------------------------------------

void HistoryKeeper::derive_if_missing(const storage::BlockStore& blocks) {
  if (store_.first() == Height(1) || blocks.first() > Height(1)) return;
  is_deriving_ = true;
  const Height last(store_.first().value() - 1);
  spdlog::info("derives the history of the blocks up to {}", last.value());
  thread_.run([this, last, earlier = std::make_shared<history::Store>(store_.beginning())] {
    const auto derived = derive(*earlier, last);
    if (!derived && derived.error().code == ErrorCode::shutting_down) return;
    blocks_->call([this, earlier, derived](storage::BlockStore& /*store*/) {
      if (derived) {
        store_.prepend(*earlier);
        spdlog::info("has the history of all blocks");
      } else {
        spdlog::error(
            "cannot derive the history of old blocks, and tries again at the next start: {}",
            derived.error().message);
      }
      is_deriving_ = false;
      return Result<void>();
    });
  });
}

Result<void> HistoryKeeper::derive(history::Store& earlier, Height last) {
  engine::AppliedState state(cluster_);
  state.keep_recent_changes(0);
  while (state.height() < last) {
    const auto loaded = in_block_thread<std::vector<SharedBytes>>(
        [first = state.height().next()](auto& blocks) { return blocks.read(first, kLoadBytes); });
    if (!loaded) return loaded.error();
    if (loaded->empty()) return Error{ErrorCode::damaged, "blocks are missing"};
    for (const SharedBytes& bytes : *loaded) {
      const auto block = ledger::decode_block(bytes);
      auto applied = block ? state.apply_block(*block) : block.error();
      if (!applied) return applied.error();
      if (auto added = earlier.add(std::move(applied->record)); !added) return added;
      state.drop_trees_below(Height(UINT64_MAX));
      if (state.height() == last) break;
    }
  }
  return earlier.save();
}

}  // namespace paxledger::node
