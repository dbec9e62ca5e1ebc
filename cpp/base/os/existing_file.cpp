#include "base/os/existing_file.hpp"

#include <algorithm>
#include <cstdint>

#include "base/os/input_file.hpp"
#include "base/try.hpp"

namespace paxledger::os {

Result<std::string> read_existing_start(const std::filesystem::path& file, std::size_t size) {
  std::error_code unknown;  // The write reports it.
  if (!std::filesystem::exists(file, unknown)) return std::string();
  if (!std::filesystem::is_regular_file(file, unknown)) {
    return Error{ErrorCode::io, "cannot write " + file.string() + ": not a regular file"};
  }
  ASSIGN_OR_RETURN(input, InputFile::open(file));
  return input.read(std::min<std::uint64_t>(size, input.size().value_or(size)));
}

Error not_replaced(const std::filesystem::path& file, std::string_view what) {
  return {ErrorCode::configuration,
          file.string().append(" is ").append(what).append(
              ", so it is not replaced; name another file, or remove this one")};
}

}  // namespace paxledger::os
