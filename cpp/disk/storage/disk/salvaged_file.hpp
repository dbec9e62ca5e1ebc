// Reads what is left of a file with bad sectors.
#pragma once

#include <memory>

#include "disk/storage/disk/disk.hpp"

namespace paxledger::storage {

// A file that can only be read.
class ReadOnlyFile : public File {
 public:
  Result<void> write_at(std::uint64_t /*offset*/, std::string_view /*data*/) final {
    return refusal();
  }
  Result<void> truncate(std::uint64_t /*bytes*/) final { return refusal(); }
  Result<void> reserve(std::uint64_t /*bytes*/) final { return refusal(); }
  void start_writeback(std::uint64_t /*offset*/, std::uint64_t /*bytes*/) final {}
  Result<void> sync() final { return refusal(); }

 private:
  static Error refusal() { return {ErrorCode::io, "the file is open for reading only"}; }
};

// A page that the drive cannot read gives bytes of 255. So the checksums over it fail, the rest of
// the file stays usable, and it never passes for a torn write. Other errors stay errors.
class SalvagedFile final : public ReadOnlyFile {
 public:
  explicit SalvagedFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

  Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override;
  Result<std::uint64_t> size() override { return file_->size(); }
  void drop_cache() override { file_->drop_cache(); }

  // The message of the first read that failed; empty if none has.
  [[nodiscard]] const std::string& bad_sector() const { return bad_sector_; }

 private:
  std::unique_ptr<File> file_;
  std::string bad_sector_;
};

// Whether the error says that stored bytes are lost. A lack of descriptors or memory does not.
[[nodiscard]] inline bool is_damage(const Error& error) {
  return error.code == ErrorCode::damaged || error.reason == Reason::bad_sector;
}

// Opens a file that must exist. Errors: damaged, if it does not; io.
Result<std::unique_ptr<File>> open_expected(Disk& disk, const std::string& path);

}  // namespace paxledger::storage
