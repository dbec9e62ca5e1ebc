#include "base/os/replace_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

#include "base/bytes.hpp"
#include "base/os/descriptor.hpp"
#include "base/os/sync.hpp"
#include "base/try.hpp"

namespace paxledger::os {
namespace {

// Owns the temporary file, and removes it unless commit() has renamed it.
class Replacement {
 public:
  Replacement(std::filesystem::path file, const ReplaceOptions& options)
      : file_(std::move(file)), options_(options) {}
  Replacement(const Replacement&) = delete;
  Replacement& operator=(const Replacement&) = delete;
  ~Replacement() {
    descriptor_.reset();
    if (!temporary_.empty()) ::unlink(temporary_.c_str());
  }

  [[nodiscard]] const std::string& temporary() const { return temporary_; }

  // mkstemp() would not do, because it always creates a private file.
  Result<void> create() {
    constexpr int kAttempts = 100;
    const mode_t mode = options_.is_private ? 0600 : 0666;
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
      std::string random(3, '\0');
      if (::getentropy(random.data(), random.size()) != 0) break;
      std::string path = file_.string().append(kPartialInfix).append(to_hex(random));
      descriptor_ = Descriptor(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
      if (descriptor_.is_open()) {
        temporary_ = std::move(path);
        return {};
      }
      if (errno != EEXIST) break;
    }
    return failure();
  }

  Result<void> write(std::string_view bytes) {
    if (!write_fully(descriptor_.get(), bytes)) return failure();
    if (options_.sync == Sync::nothing) return {};
    // EINVAL means that this file system has nothing to sync.
    if (::fsync(descriptor_.get()) != 0 && errno != EINVAL) return failure();
    return {};
  }

  Result<void> close() {
    if (!descriptor_.close()) return failure();
    return {};
  }

  Result<void> commit() {
    if (std::rename(temporary_.c_str(), file_.c_str()) != 0) return failure();
    temporary_.clear();
    if (options_.sync == Sync::nothing) return {};
    if (options_.sync == Sync::file_and_readable_folder && !can_read_folder()) return {};
    return sync_folder_of(file_);
  }

 private:
  [[nodiscard]] bool can_read_folder() const {
    return Descriptor(::open((file_.parent_path() / ".").c_str(), O_RDONLY | O_CLOEXEC)).is_open();
  }

  [[nodiscard]] Error failure() const {
    const int reason = errno;
    return {ErrorCode::io, "cannot write " + file_.string() + ": " + std::strerror(reason)};
  }

  std::filesystem::path file_;
  ReplaceOptions options_;
  std::string temporary_;
  Descriptor descriptor_;
};

}  // namespace

Result<void> replace_file(const std::filesystem::path& file, std::string_view bytes,
                          const ReplaceOptions& options) {
  Replacement replacement(file, options);
  RETURN_IF_ERROR(replacement.create());
  RETURN_IF_ERROR(replacement.write(bytes));
  RETURN_IF_ERROR(replacement.close());
  return replacement.commit();
}

Result<void> replace_file_with(const std::filesystem::path& file,
                               const std::function<Result<void>(const std::string& path)>& write,
                               const ReplaceOptions& options) {
  Replacement replacement(file, options);
  RETURN_IF_ERROR(replacement.create());
  RETURN_IF_ERROR(replacement.close());
  RETURN_IF_ERROR(write(replacement.temporary()));
  return replacement.commit();
}

}  // namespace paxledger::os
