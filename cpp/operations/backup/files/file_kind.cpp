#include "operations/backup/files/file_kind.hpp"

#include <charconv>
#include <string>

#include "base/os/text_file.hpp"
#include "client/proofs/answer.hpp"
#include "client/proofs/receipt.hpp"
#include "etcd/store/bolt_reader.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/files/backup_file.hpp"
#include "operations/backup/files/history_header.hpp"
#include "operations/backup/files/zipped_snapshot.hpp"

namespace paxledger::backup {

FileKind kind_of_file(std::string_view start) {
  if (start.empty()) return FileKind::empty;
  if (is_backup(start)) return FileKind::backup;
  if (etcd::BoltReader::is_bolt(start)) return FileKind::etcd_snapshot;
  if (start.starts_with("paxledger/history/")) return FileKind::history_backup;
  if (start.starts_with(client::kReceiptMagic) ||
      start.starts_with(client::kTransactionReceiptMagic) ||
      start.starts_with(client::kIncrementReceiptMagic))
    return FileKind::receipt;
  if (start.starts_with(client::kAnswerMagic)) return FileKind::answer;
  if (start.starts_with("paxledger/backup/")) return FileKind::decompressed_backup;
  if (start.starts_with("\x1f\x8b")) return FileKind::gzip;
  if (is_zip(start)) return FileKind::zip;
  if (HistoryHeader::by_checksum(start)) return FileKind::history_backup;
  const std::string text = os::decode_text(start);
  if (text.find("\"paxledger_chain\"") != std::string::npos) return FileKind::history;
  const bool has_keys = text.starts_with("paxledger/") && text.find("\nnode-") != std::string::npos;
  return has_keys ? FileKind::keys : FileKind::unknown;
}

Result<void> check_version(std::string_view start, std::string_view magic) {
  const std::string_view kind = magic.substr(0, magic.rfind('/') + 1);
  const auto version_of = [&](std::string_view text) {
    unsigned version = 0;
    std::from_chars(text.data() + kind.size(), text.data() + text.size(), version);
    return version;
  };
  if (!start.starts_with(kind) || version_of(start) <= version_of(magic)) return {};
  return Error{
      ErrorCode::configuration,
      concat("the file has the format ", kind, version_of(start), ", and this program reads ", kind,
             version_of(magic), "; use the newer release that wrote it")};
}

std::string_view describe(FileKind kind) {
  switch (kind) {
    case FileKind::backup:
      return "a backup";
    case FileKind::history_backup:
      return "a backup with history";
    case FileKind::etcd_snapshot:
      return "a snapshot of etcd";
    case FileKind::receipt:
      return "a receipt";
    case FileKind::answer:
      return "a proof of `history` or `diff`";
    case FileKind::history:
      return "an export of the history";
    case FileKind::keys:
      return "a file of public keys, for --keys";
    case FileKind::decompressed_backup:
      return "a decompressed backup (pipe it through zstd)";
    case FileKind::gzip:
      return "compressed with gzip (pipe it through zcat)";
    case FileKind::zip:
      return "a zip archive";
    case FileKind::empty:
      return "empty";
    case FileKind::unknown:
      break;
  }
  return "of an unknown kind";
}

}  // namespace paxledger::backup
