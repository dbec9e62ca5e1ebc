// Writes and reads the one Zstandard frame of a backup (backup_file.hpp), a piece at a time.
#pragma once

#include <zstd.h>

#include <memory>
#include <string>
#include <utility>

#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "cmdline/terminal/streams.hpp"
#include "operations/backup/files/backup_file.hpp"

namespace paxledger::backup {

// Writes one zstd frame.
class Compressor {
 public:
  explicit Compressor(terminal::Output& output) : output_(output) {
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 1);
  }

  Result<void> write(std::string_view bytes, bool last) {
    ZSTD_inBuffer in{bytes.data(), bytes.size(), 0};
    for (;;) {
      ZSTD_outBuffer out{buffer_.data(), buffer_.size(), 0};
      const std::size_t left =
          ZSTD_compressStream2(context_.get(), &out, &in, last ? ZSTD_e_end : ZSTD_e_continue);
      if (ZSTD_isError(left) != 0) return Error{ErrorCode::io, ZSTD_getErrorName(left)};
      output_.stream() << std::string_view(buffer_.data(), out.pos);
      RETURN_IF_ERROR(output_.check());
      if (last ? left == 0 : in.pos == in.size) return {};
    }
  }

 private:
  terminal::Output& output_;
  std::string buffer_ = std::string(ZSTD_CStreamOutSize(), '\0');
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context_{ZSTD_createCCtx(), ZSTD_freeCCtx};
};

// Reads a file that is one zstd frame.
class Decompressor {
 public:
  explicit Decompressor(os::InputFile& file) : file_(file) {}

  Result<std::string> read(std::size_t size) {
    auto bytes = read_at_most(size);
    if (bytes && bytes->size() < size) return invalid_backup("pages are missing at its end");
    return bytes;
  }

  Result<bool> has_ended() {
    ASSIGN_OR_RETURN(next, read_at_most(1));
    ahead_ = std::move(next);
    return ahead_.empty();
  }

  // Checks that everything was read.
  Result<void> finish() {
    ASSIGN_OR_RETURN(is_at_end, has_ended());
    ASSIGN_OR_RETURN(rest, file_.peek(1));
    if (is_at_end && in_.pos == in_.size && rest.empty()) return {};
    return invalid_backup("bytes follow the last page");
  }

 private:
  Result<std::string> read_at_most(std::size_t size) {
    if (size == 0) return std::string();
    std::string bytes = std::exchange(ahead_, {});
    const std::size_t known = bytes.size();
    bytes.resize(size);
    ZSTD_outBuffer out{bytes.data(), size, known};
    while (out.pos < size && !ended_) {
      if (in_.pos == in_.size) {
        ASSIGN_OR_RETURN(count, file_.read(std::span(buffer_)));
        // zstd keeps the last byte of a frame unread until it has given out all content.
        if (count == 0) return invalid_backup("the file is truncated");
        in_ = {buffer_.data(), count, 0};
      }
      const std::size_t left = ZSTD_decompressStream(context_.get(), &out, &in_);
      if (ZSTD_isError(left) != 0) return invalid_backup(ZSTD_getErrorName(left));
      ended_ = left == 0;
    }
    bytes.resize(out.pos);
    return bytes;
  }

  os::InputFile& file_;
  bool ended_ = false;
  std::string ahead_;  // the byte that has_ended() has read
  std::string buffer_ = std::string(ZSTD_DStreamInSize(), '\0');
  ZSTD_inBuffer in_{};
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context_{ZSTD_createDCtx(), ZSTD_freeDCtx};
};

}  // namespace paxledger::backup
