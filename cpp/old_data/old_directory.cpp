#include "old_data/old_directory.hpp"

#include <fmt/format.h>

#include <cstdlib>
#include <utility>

#include "base/text.hpp"
#include "base/try.hpp"
#include "disk/storage/disk/crc32c.hpp"
#include "disk/storage/stored_formats.hpp"
#include "old_data/old_log.hpp"

namespace paxledger::old_data {
namespace {

constexpr std::uint64_t kOldIdentityBytesMax = 65'536;

std::string checksum_line(std::string_view text) {
  return fmt::format("crc32c {:08x}\n", storage::crc32c(text));
}

// The lines of an identity of any format; none if it is missing or damaged.
std::vector<std::string> identity_lines(storage::Disk& disk, const std::string& root) {
  const auto text = storage::read_file(disk, root + "/identity", kOldIdentityBytesMax);
  if (!text) return {};
  const std::string body = text->substr(0, text->rfind("crc32c "));
  if (*text != body + checksum_line(body)) return {};
  std::vector<std::string> lines = split(body, '\n');
  std::erase(lines, "");
  return lines;
}

// The cluster that the first block file names.
ClusterId cluster_of_blocks(storage::Disk& disk, const std::string& root) {
  const std::string path = root + "/blocks/" + storage::block_file_name(Height(1));
  const auto start = storage::read_file(disk, path, storage::kBlockFileHeaderBytes);
  if (!start) return {};
  const auto header = storage::decode_block_file_header(*start);
  return header ? header->cluster : ClusterId();
}

}  // namespace

std::optional<OldIdentity> read_old_identity(storage::Disk& disk, const std::string& root) {
  const auto lines = identity_lines(disk, root);
  if (lines.size() != 5) return std::nullopt;
  const bool is_fence = lines[0] == "paxledger-data-directory 2" && lines[4] == "state upgrading";
  if (!is_fence && lines[0] != "paxledger-data-directory 1") return std::nullopt;
  const auto number = [](const std::string& line, int base) {
    return std::strtoull(line.substr(line.find(' ') + 1).c_str(), nullptr, base);
  };
  return OldIdentity{ClusterId(number(lines[1], 16)),
                     NodeId(static_cast<std::uint32_t>(number(lines[3], 10))),
                     lines[4] == "state ready", is_fence};
}

std::string encode_old_identity(const std::string& cluster, NodeId node, bool is_fence) {
  const std::string text = fmt::format(
      "paxledger-data-directory {}\ncluster-id {:016x}\ncluster-name {}\nnode {}\nstate {}\n",
      is_fence ? 2 : 1, ledger::cluster_id(cluster).value(), cluster, node.value(),
      is_fence ? "upgrading" : "ready");
  return text + checksum_line(text);
}

bool is_old_directory(storage::Disk& disk, const std::string& root) {
  if (!identity_lines(disk, root).empty()) return read_old_identity(disk, root).has_value();
  const auto formats = storage::stored_formats(disk, root);
  return formats.log == 1 || formats.blocks == 1;
}

OldChainReader::OldChainReader(storage::Disk& disk, const std::string& root, ClusterId cluster)
    : head{.hash = ledger::genesis(cluster)},
      disk_(&disk),
      directory_(root + "/blocks"),
      cluster_(cluster),
      path_(directory_) {}

std::optional<ledger::Block> OldChainReader::next() {
  if (problem) return std::nullopt;
  auto block = read_next();
  if (block) return std::move(*block);
  problem = {path_, offset_, head.height.next(), block.error().message};
  is_unreadable = block.error().code != ErrorCode::damaged;
  is_torn = is_torn && files == firsts_->size();
  return std::nullopt;
}

Result<std::optional<ledger::Block>> OldChainReader::read_next() {
  using Kind = storage::FrameReader::Step::Kind;
  if (!firsts_) {
    ASSIGN_OR_RETURN(there, disk_->exists(directory_));
    ASSIGN_OR_RETURN(listed,
                     there ? storage::list_block_files(*disk_, directory_) : std::vector<Height>());
    firsts_ = std::move(listed);
  }
  while (!frames_ || frames_->offset() == frames_->end()) {
    if (files == firsts_->size()) return std::optional<ledger::Block>();
    RETURN_IF_ERROR(open_next_file());
  }
  offset_ = frames_->offset();
  ASSIGN_OR_RETURN(step, frames_->next(head.height.next()));
  if (step.kind != Kind::frame) {
    const auto unwritten = frames_->has_unwritten_sector(step.frame_end);
    is_torn = step.kind == Kind::cut_short || (unwritten && *unwritten);
    return Error{ErrorCode::damaged, step.text};
  }
  ASSIGN_OR_RETURN(block, decode_old_block(SharedBytes::copy_of(step.block)));
  RETURN_IF_ERROR(head.append(block));
  return std::optional(std::move(block));
}

Result<void> OldChainReader::open_next_file() {
  const Height first = (*firsts_)[files++];
  path_ = directory_ + "/" + storage::block_file_name(first);
  offset_ = 0;
  ASSIGN_OR_RETURN(file, disk_->open(path_, storage::Disk::Access::read));
  ASSIGN_OR_RETURN(size, file->size());
  bytes += size;
  file_ = std::move(file);
  frames_ = std::make_unique<storage::FrameReader>(*file_, path_, size);
  const auto header = frames_->read_header();
  if (!header) {
    const auto unwritten = frames_->has_unwritten_sector(storage::kBlockFileHeaderBytes);
    is_torn = size < storage::kBlockFileHeaderBytes || (unwritten && *unwritten);
    return header.error();
  }
  if (header->cluster != cluster_ || header->first != first || first != head.height.next() ||
      header->previous != head.hash) {
    return Error{ErrorCode::damaged, "the file does not continue the chain"};
  }
  return {};
}

Result<storage::VerifyReport> verify_old_directory(storage::Disk& disk, const std::string& root) {
  ASSIGN_OR_RETURN(lock, disk.lock_to_read(root + "/lock"));
  const auto identity = read_old_identity(disk, root);
  if (identity && identity->is_fence) {
    return Error{ErrorCode::configuration,
                 "its upgrade was interrupted; `paxledger upgrade` completes it"};
  }
  storage::VerifyReport report;
  Height synced;
  if (!identity) {
    report.problems.push_back({root + "/identity", 0, {}, "the file is missing or damaged"});
  } else if (identity->node == kNobody) {
    synced = Height(UINT64_MAX);
  } else if (identity->is_ready) {
    const auto log =
        read_old_log(disk, root + "/log", identity->cluster, identity->node, Slot(UINT64_MAX));
    if (!log && log.error().code != ErrorCode::damaged) return log.error();
    if (!log) report.problems.push_back({root + "/log", 0, {}, log.error().message});
    if (log) synced = log->blocks_through;
  }
  OldChainReader chain(disk, root, identity ? identity->cluster : cluster_of_blocks(disk, root));
  while (const auto block = chain.next()) report.hashes.push_back(block->hash);
  if (chain.is_unreadable) return Error{ErrorCode::io, chain.problem->text};
  const bool lacks_synced = chain.head.height < synced;
  if (chain.problem && (!chain.is_torn || lacks_synced)) {
    report.problems.push_back(*chain.problem);
  } else if (lacks_synced && identity->node != kNobody) {
    report.problems.push_back({root + "/blocks", 0, chain.head.height.next(),
                               fmt::format("the blocks up to {} are missing", synced.value())});
  }
  report.files = chain.files;
  report.bytes = chain.bytes;
  report.blocks = report.hashes.size();
  report.height = chain.head.height;
  report.hash = chain.head.hash;
  return report;
}

Result<Height> read_old_history(storage::Disk& disk, const std::string& data_dir,
                                const storage::BlockConsumer& visit) {
  const std::string root = data_dir + kOldFolder;
  const auto identity = read_old_identity(disk, root);
  if (!identity) {
    return Error{ErrorCode::configuration,
                 root + " has no history; only `paxledger upgrade` leaves one there"};
  }
  OldChainReader chain(disk, root, identity->cluster);
  while (auto block = chain.next()) {
    RETURN_IF_ERROR(visit(with_current_commands(std::move(*block))));
  }
  if (!chain.problem) return chain.head.height;
  return Error{chain.is_unreadable ? ErrorCode::io : ErrorCode::damaged,
               chain.problem->file + ": " + chain.problem->text};
}

}  // namespace paxledger::old_data
