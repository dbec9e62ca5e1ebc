#include "operations/backup/files/zipped_snapshot.hpp"

#include <fcntl.h>
#include <zip.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <system_error>

#include "base/os/scratch_file.hpp"
#include "base/try.hpp"
#include "operations/backup/concat.hpp"

namespace paxledger::backup {
namespace {

constexpr std::size_t kUnzipPieceBytes = std::size_t{1} << 20;

using ZipArchive = std::unique_ptr<zip_t, decltype(&zip_discard)>;
using ZipEntry = std::unique_ptr<zip_file_t, decltype(&zip_fclose)>;

Error invalid_zip(const os::InputFile& archive, std::string_view why) {
  return {ErrorCode::unverified, concat(archive.name(), " is a zip archive ", why)};
}

Error zip_failure(const os::InputFile& archive, zip_error_t* error) {
  const std::string reason = zip_error_strerror(error);
  switch (zip_error_code_zip(error)) {
    case ZIP_ER_OPEN:
    case ZIP_ER_READ:
    case ZIP_ER_MEMORY:
      return {ErrorCode::io, concat("cannot read ", archive.name(), ": ", reason)};
    case ZIP_ER_NOPASSWD:
    case ZIP_ER_ENCRNOTSUPP:
    case ZIP_ER_COMPNOTSUPP:
      return invalid_zip(archive, "with a password or a rare compression; unzip it first");
    default:
      return invalid_zip(archive, "that is cut off or damaged");
  }
}

Result<ZipArchive> open_zip(const os::InputFile& archive) {
  os::Descriptor copy(::fcntl(archive.descriptor(), F_DUPFD_CLOEXEC, 0));
  int code = ZIP_ER_OK;
  ZipArchive zip(zip_fdopen(copy.get(), 0, &code), zip_discard);
  if (zip) {
    copy.release();  // libzip has closed it
    return zip;
  }
  zip_error_t error;
  zip_error_init_with_code(&error, code);
  Error failure = zip_failure(archive, &error);
  zip_error_fini(&error);
  return failure;
}

// The disk may be that of etcd, so half of its free space stays.
Result<void> check_unzip_room(const os::InputFile& archive, std::uint64_t bytes) {
  std::error_code failure;
  const std::uintmax_t available =
      std::filesystem::space(os::temporary_folder(), failure).available;
  if (failure || bytes <= available / 2) return {};
  return Error{ErrorCode::disk_full,
               concat(archive.name(), " unpacks to ", (bytes >> 20) + 1,
                      " MiB, more than half of the free space of ", os::temporary_folder(),
                      "; name another folder with TMPDIR")};
}

class UnzippedFile {
 public:
  [[nodiscard]] Result<void> append(std::string_view bytes) {
    if (!file_.append(bytes)) return failure();
    return {};
  }

  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t size) const {
    std::string bytes(size, '\0');
    if (!file_.read_at(offset, bytes)) return failure();
    return bytes;
  }

 private:
  static Error failure() {
    const std::string reason = std::generic_category().message(errno);
    return {ErrorCode::io, concat("cannot unpack the snapshot into ", os::temporary_folder(), ": ",
                                  reason, "; name another folder with TMPDIR")};
  }

  os::ScratchFile file_;
};

}  // namespace

Result<etcd::BoltReader::File> unzip_snapshot(const os::InputFile& archive) {
  ASSIGN_OR_RETURN(zip, open_zip(archive));
  if (zip_get_num_entries(zip.get(), 0) != 1) {
    return invalid_zip(archive, "with several files; unzip it, and name the snapshot");
  }
  zip_stat_t declared{};
  const ZipEntry entry(zip_fopen_index(zip.get(), 0, 0), zip_fclose);
  if (!entry || zip_stat_index(zip.get(), 0, 0, &declared) != 0) {
    return zip_failure(archive, zip_get_error(zip.get()));
  }
  RETURN_IF_ERROR(check_unzip_room(archive, declared.size));
  const auto file = std::make_shared<UnzippedFile>();
  std::string buffer(kUnzipPieceBytes, '\0');
  std::uint64_t written = 0;
  // libzip compares the checksum at the end, but does not stop at the declared size.
  while (written <= declared.size) {
    const zip_int64_t count = zip_fread(entry.get(), buffer.data(), buffer.size());
    if (count < 0) return zip_failure(archive, zip_file_get_error(entry.get()));
    if (count == 0) break;
    const std::string_view piece(buffer.data(), static_cast<std::size_t>(count));
    if (written == 0 && !etcd::BoltReader::is_bolt(piece)) {
      return invalid_zip(archive, "whose file is not a snapshot of etcd; unzip it first");
    }
    RETURN_IF_ERROR(file->append(piece));
    written += piece.size();
  }
  if (written != declared.size) return invalid_zip(archive, "that is cut off or damaged");
  return etcd::BoltReader::File{
      written, [file](std::uint64_t at, std::size_t size) { return file->read(at, size); }};
}

}  // namespace paxledger::backup
