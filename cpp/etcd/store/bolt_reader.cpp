#include "etcd/store/bolt_reader.hpp"

#include <algorithm>
#include <bit>

#include "base/byte_reader.hpp"
#include "base/try.hpp"
#include "etcd/store/bolt.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::uint32_t kSectorBytes = 512;
constexpr std::uint32_t kPageSizeMax = 1U << 16;
constexpr std::uint64_t kRunBytesMax = std::uint64_t{256} << 20;  // of a page with its further ones
constexpr int kLevelsMax = 64;
constexpr std::size_t kBucketsMax = 1000;

Error damaged_page(std::uint64_t id) {
  return invalid_snapshot("page " + std::to_string(id) + " is damaged");
}

}  // namespace

Error invalid_snapshot(const std::string& problem) {
  return {ErrorCode::unverified, "invalid snapshot of etcd: " + problem};
}

bool BoltReader::is_bolt(std::string_view start) {
  return start.size() >= bolt::kHeadBytes + sizeof bolt::kMagic &&
         read_le<std::uint32_t>(start, bolt::kHeadBytes) == bolt::kMagic;
}

Result<BoltReader::Meta> BoltReader::read_meta(std::uint64_t offset) const {
  if (offset + kSectorBytes > file_.size) return invalid_snapshot("the file is truncated");
  ASSIGN_OR_RETURN(page, file_.read(offset, kSectorBytes));
  const std::string_view bytes = std::string_view(page).substr(bolt::kHeadBytes);
  Meta meta{read_le<std::uint32_t>(bytes, 8), read_le<std::uint64_t>(bytes, 16),
            read_le<std::uint64_t>(bytes, 40), read_le<std::uint64_t>(bytes, 48),
            page.substr(bolt::kRemarkAt, bolt::kRemarkBytes)};
  if (is_bolt(page) && read_le<std::uint32_t>(bytes, 4) == bolt::kVersion &&
      read_le<std::uint64_t>(bytes, bolt::kSummedBytes) == bolt::checksum_of(bytes) &&
      std::has_single_bit(meta.page_bytes) && meta.page_bytes >= kSectorBytes &&
      meta.page_bytes <= kPageSizeMax) {
    return meta;
  }
  return damaged_page(offset == 0 ? 0 : 1);
}

// Both meta pages must be intact. bbolt would use the other one, and silently lose a transaction.
Result<BoltReader::Meta> BoltReader::newest_meta() const {
  ASSIGN_OR_RETURN(first, read_meta(0));
  ASSIGN_OR_RETURN(second, read_meta(first.page_bytes));
  return first.transaction >= second.transaction ? first : second;
}

Result<BoltReader> BoltReader::open(File file) {
  BoltReader reader;
  reader.file_ = std::move(file);
  ASSIGN_OR_RETURN(meta, reader.newest_meta());
  reader.meta_ = meta;
  const std::uint64_t size = reader.file_.size;
  if (meta.pages > size / meta.page_bytes || (size % kSectorBytes != 0 && !reader.has_digest())) {
    return invalid_snapshot("the file is truncated");
  }
  reader.is_visited_.resize(meta.pages);
  const auto add_bucket = [&](const Row& row) -> Result<void> {
    reader.buckets_[std::string(row.key)] = {row.value_at, row.value.size()};
    if (row.value.size() >= bolt::kHeadBytes && reader.buckets_.size() <= kBucketsMax) return {};
    return damaged_page(meta.root);
  };
  RETURN_IF_ERROR(reader.visit_tree(meta.root, 0, add_bucket));
  return reader;
}

bool BoltReader::has_digest() const {
  return file_.size % kSectorBytes == sizeof(Digest);
}

Result<void> BoltReader::check_digest() const {
  constexpr std::uint64_t kStepBytes = 120 << 10;
  if (!has_digest()) return {};
  const std::uint64_t end = file_.size - sizeof(Digest);
  bolt::FileDigest digest;
  for (std::uint64_t at = 0; at < end; at += kStepBytes) {
    ASSIGN_OR_RETURN(bytes, file_.read(at, std::min(kStepBytes, end - at)));
    digest.add(bytes);
  }
  ASSIGN_OR_RETURN(stated, file_.read(end, sizeof(Digest)));
  if (Digest::from(stated) == digest.finish()) return {};
  return invalid_snapshot("the hash at its end is wrong, so the file is damaged");
}

Result<void> BoltReader::check_unchanged() const {
  const auto meta = newest_meta();
  if (meta && meta->transaction == meta_.transaction) return {};
  return invalid_snapshot("the file has changed meanwhile; stop etcd, or take a snapshot");
}

Result<void> BoltReader::visit(const std::string& bucket, const Visitor& visit) {
  if (!has_bucket(bucket)) return {};
  const auto [at, size] = buckets_.at(bucket);
  ASSIGN_OR_RETURN(value, file_.read(at, size));
  last_key_.clear();
  const auto root = read_le<std::uint64_t>(value, 0);
  if (root != 0) return visit_tree(root, 0, visit);
  return visit_page(std::string_view(value).substr(bolt::kHeadBytes), at + bolt::kHeadBytes, 0,
                    visit);
}

Result<void> BoltReader::visit_tree(std::uint64_t id, int depth, const Visitor& visit) {
  if (id >= meta_.pages) return invalid_snapshot("it lacks page " + std::to_string(id));
  const std::uint64_t at = id * meta_.page_bytes;
  ASSIGN_OR_RETURN(head, file_.read(at, bolt::kHeadBytes));
  const std::uint64_t count = std::uint64_t{1} + read_le<std::uint32_t>(head, 12);
  if (read_le<std::uint64_t>(head, 0) != id || id + count > meta_.pages ||
      count * meta_.page_bytes > kRunBytesMax || depth > kLevelsMax) {
    return damaged_page(id);
  }
  for (std::uint64_t each = id; each < id + count; ++each) {
    if (is_visited_[each]) {
      return invalid_snapshot("its pages form a loop, or share page " + std::to_string(each));
    }
    is_visited_[each] = true;
  }
  ASSIGN_OR_RETURN(page, file_.read(at, count * meta_.page_bytes));
  return visit_page(page, at, depth, visit);
}

Result<void> BoltReader::visit_page(std::string_view page, std::uint64_t at, int depth,
                                    const Visitor& visit) {
  const std::uint64_t id = at / meta_.page_bytes;
  if (page.size() < bolt::kHeadBytes) return damaged_page(id);
  const auto kind = read_le<std::uint16_t>(page, 8);
  const std::size_t end = bolt::kHeadBytes * (std::size_t{1} + read_le<std::uint16_t>(page, 10));
  if (end > page.size() || (kind != bolt::kLeaf && kind != bolt::kBranch)) return damaged_page(id);
  std::size_t used = end;
  for (std::size_t element = bolt::kHeadBytes; element < end; element += bolt::kHeadBytes) {
    if (kind == bolt::kBranch) {
      RETURN_IF_ERROR(visit_tree(read_le<std::uint64_t>(page, element + 8), depth + 1, visit));
      continue;
    }
    const std::size_t key_at = element + read_le<std::uint32_t>(page, element + 4);
    const std::size_t value_at = key_at + read_le<std::uint32_t>(page, element + 8);
    const std::size_t value_end = value_at + read_le<std::uint32_t>(page, element + 12);
    if (key_at < std::exchange(used, value_end) || value_end > page.size()) return damaged_page(id);
    const Row row{page.substr(key_at, value_at - key_at),
                  page.substr(value_at, value_end - value_at), at + value_at};
    if (row.key <= last_key_) return damaged_page(id);
    last_key_ = row.key;
    RETURN_IF_ERROR(visit(row));
  }
  return {};
}

}  // namespace paxledger::etcd
