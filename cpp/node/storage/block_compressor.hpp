// Compresses the closed block files, one after the other, with processor time that is left over.
#pragma once

#include <atomic>

#include "storage/blocks/block_thread.hpp"
#include "storage/disk/background_thread.hpp"

namespace paxledger::node {

class BlockCompressor {
 public:
  // Call stop(), and then stop `blocks`, before destroying this.
  BlockCompressor(storage::Disk& disk, storage::BlockThread& blocks)
      : disk_(disk), blocks_(blocks) {}

  // Begins, unless it is at work. It does not wait for the disk.
  void wake();
  void stop() { thread_.stop(); }

 private:
  void begin_after(Height file);
  void compress(const storage::BlockStore::Compression& work);

  storage::Disk& disk_;
  storage::BlockThread& blocks_;
  std::atomic<bool> is_working_ = false;
  storage::BackgroundThread thread_{"compressor", 19};
};

}  // namespace paxledger::node
