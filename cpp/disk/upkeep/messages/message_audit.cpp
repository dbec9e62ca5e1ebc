#include "disk/upkeep/messages/message_audit.hpp"

#include <algorithm>
#include <set>

#include "base/try.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/topics/carry.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/compressed_file.hpp"
#include "disk/storage/blocks/indexed_reader.hpp"
#include "disk/upkeep/messages/pages.hpp"

namespace paxledger::upkeep {
namespace {

std::uint64_t window_of(Height height) {
  constexpr std::uint64_t kBlocksPerWindow = 256;
  return height.value() / kBlocksPerWindow;
}

}  // namespace

MessageAudit::MessageAudit(storage::Disk& disk, storage::BlockPlace place, const kv::Tree& state)
    : disk_(disk), place_(std::move(place)), pages_(entries_below(state, kv::kRunsPrefix)) {
  for (auto cursor = pages_.seek({}); const auto entry = cursor.next();) {
    std::set<std::uint64_t> windows;
    for (const kv::Run& run : kv::RunPage::of(*entry).runs)
      windows.insert(window_of(run.at.height));
    for (const std::uint64_t window : windows) page_keys_.emplace(window, entry->key);
  }
}

std::uint64_t MessageAudit::count_below(Height first) const {
  std::uint64_t count = 0;
  for_each_run(pages_, [&](std::string_view /*list*/, const kv::Run& run) {
    if (run.at.height < first) count += run.count;
  });
  return count;
}

Result<void> MessageAudit::check(const ledger::Block& block) {
  RETURN_IF_ERROR(check_runs(block));
  for (ByteReader in(block.ops.view()); !in.empty();) RETURN_IF_ERROR(check_carry(in.sized()));
  return {};
}

void MessageAudit::open_window(std::uint64_t window) {
  if (std::exchange(window_, window) == window) return;
  runs_.clear();
  for (auto [each, end] = page_keys_.equal_range(window); each != end; ++each) {
    const std::string_view key = each->second;
    for (const kv::Run& run : kv::RunPage::of(*pages_.find(key)).runs) {
      if (window_of(run.at.height) == window)
        runs_.emplace(run.at.height, KeptRun{kv::list_of_page(key), run});
    }
  }
}

Result<void> MessageAudit::check_runs(const ledger::Block& block) {
  open_window(window_of(block.header.height));
  kv::MessageLoader loader([&block](Height /*height*/) { return Result<SharedBytes>(block.ops); });
  for (auto [each, end] = runs_.equal_range(block.header.height); each != end; ++each) {
    RETURN_IF_ERROR(loader.load(each->second.list, each->second.run));
  }
  return {};
}

Result<void> MessageAudit::check_carry(std::string_view command) {
  const auto layout = kv::read_layout(command);
  if (!layout || layout->kind != kv::CommandKind::carry) return {};
  for (const kv::CarriedRun& carried : kv::carried_runs_in(layout->value)) {
    const auto old = old_places_.load(layout->key, {carried.first, carried.count, carried.from});
    if (!old && old.error().code == ErrorCode::not_found) continue;
    if (!old) return Error{ErrorCode::damaged, "a carry is wrong: " + old.error().message};
    ByteReader values(carried.values);
    for (std::uint32_t i = 0; i < carried.count; ++i) {
      if (values.varint_sized() == (*old)[i].value) continue;
      return Error{ErrorCode::damaged,
                   "a carry has changed message " + std::to_string(carried.first.value() + i) +
                       " of the topic \"" + printable(kv::topic_of(layout->key)) + "\"; block " +
                       std::to_string(carried.from.height.value()) + " has the original"};
    }
  }
  return {};
}

// Errors: not_found, whatever the reason. If a file is damaged, its own check says so.
Result<SharedBytes> MessageAudit::read_ops(Height height) {
  const Error missing{ErrorCode::not_found, "the block is not there"};
  if (firsts_.empty()) {
    auto firsts = storage::list_block_files(disk_, place_.directory);
    if (firsts) firsts_ = std::move(*firsts);
  }
  const auto next = std::ranges::upper_bound(firsts_, height);
  if (next == firsts_.begin()) return missing;
  const Height first = *std::prev(next);
  const std::string path = place_.directory + "/" + storage::block_file_name(first);
  if (!files_.contains(first)) {
    const Height last = next == firsts_.end() ? storage::kHeightMax : storage::height_below(*next);
    auto file = storage::survey_block_file(
        disk_, path, {.cluster = place_.cluster, .heights = {first, last}, .is_closed = false});
    if (!file) return missing;
    files_.emplace(first, std::move(*file));
  }
  const storage::BlockFile& file = files_.at(first);
  const auto source = storage::salvage_block_file(disk_, path);
  if (!source || file.run_from(height).empty()) return missing;
  const auto blocks =
      storage::IndexedReader(*source->file, file, path).read_first({height, height}, 0);
  if (!blocks || blocks->front().size() < ledger::kHeaderBytes) return missing;
  return blocks->front().slice(ledger::kHeaderBytes);
}

}  // namespace paxledger::upkeep
