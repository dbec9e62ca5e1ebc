// Reads a file, a pipe or standard input. Unlike a std::ifstream, it tells an error from the end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"

namespace paxledger::os {

// Is read through the descriptor, for a socket or a pipe of another user cannot be opened again.
inline constexpr std::string_view kStandardInput = "/dev/stdin";

// All errors are io, as "cannot read NAME: reason". Data that a drive has lost gives bad_sector.
class InputFile {
 public:
  [[nodiscard]] static Result<InputFile> open(const std::filesystem::path& path);

  // Fills `buffer`; less of it only at the end.
  [[nodiscard]] Result<std::size_t> read(std::span<char> buffer);
  // The next `size` bytes; fewer only at the end.
  [[nodiscard]] Result<std::string> read(std::size_t size);
  // The same, but they are read again afterwards.
  [[nodiscard]] Result<std::string> peek(std::size_t size);

  // Lets rewind() work for a pipe, by copying what is read to a file without a name in $TMPDIR or
  // /var/tmp. Precondition: nothing was read.
  [[nodiscard]] Result<void> keep();
  // Precondition: keep() was called, and the end of a pipe was reached.
  [[nodiscard]] Result<void> rewind();

  // Exactly these bytes. Any thread may call it. Precondition: the file has a size().
  [[nodiscard]] Result<std::string> read_at(std::uint64_t offset, std::size_t size) const;

  // For a library that reads the file itself. It stays open as long as this object.
  [[nodiscard]] int descriptor() const { return descriptor_.get(); }
  // The path, or "standard input".
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] std::uint64_t offset() const { return offset_; }
  // Nothing for a pipe.
  [[nodiscard]] std::optional<std::uint64_t> size() const { return size_; }

 private:
  explicit InputFile(std::string name) : name_(std::move(name)) {}
  [[nodiscard]] Error failure() const;
  [[nodiscard]] Result<std::size_t> read_some(std::span<char> buffer);

  Descriptor descriptor_;
  Descriptor copy_;  // see keep()
  std::string name_;
  std::string peeked_;
  bool has_ended_ = false;  // a terminal would be read again
  std::uint64_t offset_ = 0;
  std::optional<std::uint64_t> size_;
};

// A file that fits into memory. Errors: io, also if it has more than 64 MiB.
[[nodiscard]] Result<std::string> read_whole_file(const std::filesystem::path& path);

}  // namespace paxledger::os
