// Files, pipes, and standard input and output, as commands read and write them.
#pragma once

#include <cstdint>
#include <fstream>
#include <ostream>
#include <streambuf>
#include <string>

#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/result.hpp"
#include "base/text.hpp"

namespace paxledger::terminal {

// What the options of commands make of `-`.
using os::kStandardInput;
inline constexpr std::string_view kStandardOutput = "/dev/stdout";

// Also under another name.
[[nodiscard]] bool is_standard_output(const std::string& file);

// Standard output, a pipe or a device: it cannot be replaced, or read again.
[[nodiscard]] bool is_stream(const std::string& file);

// Errors: configuration, if `file` is standard output, and that is a terminal.
[[nodiscard]] Result<void> check_not_terminal(const std::string& file, std::string_view what);

// Writes a file in place, or a stream.
class Output {
 public:
  // Errors: io.
  [[nodiscard]] static Result<Output> open(const std::string& file);

  [[nodiscard]] std::ostream& stream();
  // Errors: io, if a write has failed.
  [[nodiscard]] Result<void> check();
  // The same, after a flush. A file is durable then.
  [[nodiscard]] Result<void> finish();

  // The path, or "standard output".
  [[nodiscard]] std::string name() const;

 private:
  explicit Output(std::string file)
      : file_(std::move(file)),
        is_standard_(is_standard_output(file_)),
        is_on_disk_(!is_standard_ && !is_stream(file_)) {}

  std::string file_;
  bool is_standard_;
  bool is_on_disk_;
  std::ofstream opened_;
};

// All of that for a few bytes.
[[nodiscard]] Result<void> write_output(const std::string& file, std::string_view bytes);

// For a std::istream that reads a text file of any size through a TextDecoder, and shows progress.
class TextBuffer : public std::streambuf {
 public:
  explicit TextBuffer(os::InputFile& file) : file_(&file) {}

  // The stream takes an error for the end, so ask this afterwards.
  [[nodiscard]] const Result<void>& status() const { return status_; }

 private:
  int_type underflow() override;

  os::InputFile* file_;
  os::TextDecoder decoder_;
  std::string text_;
  bool has_ended_ = false;
  Result<void> status_;
};

// "12.3 MiB of 40.0 MiB"; of a pipe, only the first.
[[nodiscard]] std::string amount_read(const os::InputFile& file);

// Gives closed standard descriptors one on which every use fails. Otherwise a file or a socket of
// this process would take the number, and be read as input or overwritten by output.
void occupy_standard_descriptors();

}  // namespace paxledger::terminal
