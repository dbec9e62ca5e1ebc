#include "cmdline/terminal/streams.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <iostream>
#include <system_error>

#include "base/os/sync.hpp"
#include "base/try.hpp"
#include "cmdline/terminal/format.hpp"
#include "cmdline/terminal/progress.hpp"

namespace paxledger::terminal {

bool is_standard_output(const std::string& file) {
  struct stat named {};
  struct stat output {};
  return file == kStandardOutput ||
         (::stat(file.c_str(), &named) == 0 && ::fstat(STDOUT_FILENO, &output) == 0 &&
          named.st_dev == output.st_dev && named.st_ino == output.st_ino);
}

bool is_stream(const std::string& file) {
  std::error_code missing;
  return file == kStandardOutput || std::filesystem::is_other(file, missing) ||
         (std::filesystem::is_symlink(file, missing) && is_standard_output(file));
}

Result<void> check_not_terminal(const std::string& file, std::string_view what) {
  if (!is_standard_output(file) || ::isatty(STDOUT_FILENO) != 1) return {};
  return Error{ErrorCode::configuration,
               fmt::format("{} is binary, and standard output is a terminal; name a file, or "
                           "redirect the output",
                           what)};
}

Result<Output> Output::open(const std::string& file) {
  Output output(file);
  if (!output.is_standard_) output.opened_.open(file, std::ios::binary | std::ios::trunc);
  RETURN_IF_ERROR(output.check());
  return output;
}

std::ostream& Output::stream() {
  return is_standard_ ? std::cout : opened_;
}

std::string Output::name() const {
  return is_standard_ ? "standard output" : file_;
}

Result<void> Output::check() {
  if (stream()) return {};
  const std::string reason = std::generic_category().message(errno);
  return Error{ErrorCode::io, fmt::format("cannot write to {}: {}", name(), reason)};
}

Result<void> Output::finish() {
  stream().flush();
  RETURN_IF_ERROR(check());
  if (!is_on_disk_) return {};
  RETURN_IF_ERROR(os::sync_path(file_));
  (void)os::sync_folder_of(file_);  // a folder may be writable but not readable
  return {};
}

Result<void> write_output(const std::string& file, std::string_view bytes) {
  ASSIGN_OR_RETURN(output, Output::open(file));
  output.stream() << bytes;
  return output.finish();
}

TextBuffer::int_type TextBuffer::underflow() {
  constexpr std::size_t kStepBytes = 65'536;
  for (text_.clear(); text_.empty() && !has_ended_;) {
    show_progress(fmt::format("reading {}: {}", file_->name(), amount_read(*file_)));
    const auto bytes = file_->read(kStepBytes);
    has_ended_ = !bytes || bytes->size() < kStepBytes;
    if (bytes) {
      text_ = decoder_.add(*bytes, has_ended_);
    } else {
      status_ = bytes.error();
    }
  }
  setg(text_.data(), text_.data(), text_.data() + text_.size());
  return text_.empty() ? traits_type::eof() : traits_type::to_int_type(text_.front());
}

std::string amount_read(const os::InputFile& file) {
  const auto size = file.size();
  return format_size(file.offset()) + (size ? " of " + format_size(*size) : "");
}

void occupy_standard_descriptors() {
  for (const int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(descriptor, F_GETFD) >= 0) continue;
    // open() takes the lowest free number.
    (void)::open("/dev/null", descriptor == STDIN_FILENO ? O_WRONLY : O_RDONLY);
  }
}

}  // namespace paxledger::terminal
