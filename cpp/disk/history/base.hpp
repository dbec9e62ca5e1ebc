// The base is a copy of all entries as they were just before the first block that the node keeps
// (docs/spec/history-format.md). A key may have had its value since a block that is now
// pruned. Once the key changes, the base is the only place that still has that value.
//
//   file      := <dir>/history/<height of the last block before, 20 digits>.base
//                page* directory trailer                          each followed by its CRC32C
//   page      := entry+                                           core/kv/entry.hpp, by rising keys
//   directory := { bytes:var first_key:varstr }*
//   trailer   := "PXLB" format:u32 directory_at:u64
//
// A base never says whether a key existed; the index does. It only gives the value of a key at a
// revision. So an old base, or one that lacks entries, gives no wrong answer.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "core/kv/entry.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::history {

inline constexpr std::string_view kBaseSuffix = ".base";

// Returns the next encoded entries, which may be empty, or nullopt after the last.
using BaseEntries = std::function<Result<std::optional<std::string>>()>;
// Writes the file atomically and durably. Errors: io, disk_full, those of `next`.
[[nodiscard]] Result<void> write_base(storage::Disk& disk, const std::string& directory,
                                      Height height, const BaseEntries& next);

[[nodiscard]] std::string base_path(const std::string& directory, Height height);

// Does the work of write_base() step by step. Errors of all functions: io, disk_full.
class BaseWriter {
 public:
  BaseWriter(storage::Disk& disk, const std::string& directory, Height height)
      : disk_(disk), directory_(directory), path_(base_path(directory, height)) {}

  Result<void> begin();
  Result<void> add(std::string_view entries);
  // Syncs the file, and gives it its name.
  Result<void> finish();
  // Call it after an error. If it fails too, the next start removes the file.
  void abandon();

 private:
  [[nodiscard]] std::string temporary() const { return directory_ + "/base.new"; }

  storage::Disk& disk_;
  std::string directory_;
  std::string path_;
  std::unique_ptr<storage::File> file_;
  std::string listing_;
  std::uint64_t size_ = 0;
};

// Reads a base. It keeps the first key of each page of 32 KiB in memory. Errors of all functions:
// io, damaged.
class Base {
 public:
  static Result<Base> open(storage::Disk& disk, const std::string& directory, Height height);

  [[nodiscard]] Height height() const { return height_; }
  // Tells whether a read has found damage. Then it should be written again.
  [[nodiscard]] bool is_damaged() const { return is_damaged_; }
  [[nodiscard]] std::size_t page_count() const { return pages_.size(); }
  // The results of both are valid until the next call.
  Result<std::string_view> page(std::size_t index);
  Result<std::optional<kv::Entry>> find(std::string_view key);

 private:
  struct Page {
    std::string first_key;
    std::uint64_t at = 0;
    std::uint64_t bytes = 0;
  };
  Base(std::unique_ptr<storage::File> file, std::string path, Height height)
      : file_(std::move(file)), path_(std::move(path)), height_(height) {}

  std::unique_ptr<storage::File> file_;
  std::string path_;
  Height height_;
  std::vector<Page> pages_;
  // The index and the bytes of the page that was read last.
  std::optional<std::pair<std::size_t, std::string>> last_read_;
  bool is_damaged_ = false;
};

}  // namespace paxledger::history
