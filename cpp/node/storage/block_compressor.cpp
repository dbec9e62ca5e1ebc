#include "node/storage/block_compressor.hpp"

#include <spdlog/spdlog.h>

#include <memory>
#include <thread>

namespace paxledger::node {

void BlockCompressor::wake() {
  if (!is_working_.exchange(true)) begin_after(Height(0));
}

void BlockCompressor::begin_after(Height file) {
  blocks_.call([this, file](storage::BlockStore& store) -> Result<void> {
    const auto work = store.begin_compression(file);
    if (work) thread_.run([this, work] { compress(*work); });
    is_working_ = work.has_value();
    return {};
  });
}

void BlockCompressor::compress(const storage::BlockStore::Compression& work) {
  constexpr auto kRestAfterFailure = std::chrono::minutes(1);
  const storage::Pace pace = [this] {
    std::this_thread::yield();
    return thread_.sleep({});
  };
  const auto bytes = storage::compress_block_file(disk_, work.path, work.target, pace);
  if (!bytes && bytes.error().code != ErrorCode::shutting_down) {
    spdlog::error("cannot compress {}: {}", work.path, bytes.error().message);
  }
  // While it is open, the rename does not free all its space at once.
  auto opened = disk_.open(work.path, storage::Disk::Access::write);
  const std::shared_ptr<storage::File> plain = opened ? std::move(*opened) : nullptr;
  const auto size = bytes ? std::optional(*bytes) : std::nullopt;
  blocks_.call([=, this](storage::BlockStore& store) {
    auto ended = store.end_compression(work, size);
    thread_.run([=, this] {
      if (plain) storage::free_steadily(*plain, pace);
      if (size || thread_.sleep(kRestAfterFailure)) begin_after(work.first);
    });
    return ended;
  });
}

}  // namespace paxledger::node
