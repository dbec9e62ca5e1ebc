#include "etcd/store/bolt_writer.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "base/bytes.hpp"
#include "base/try.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::size_t kPageBytes = 4096;
constexpr std::size_t kPieceBytes = std::size_t{256} << 10;
// With fewer, rows of about a page would leave half of the file empty.
constexpr std::size_t kRowsMin = 4;

Error temporary_file_error() {
  const std::string reason = std::generic_category().message(errno);
  return {ErrorCode::io, "cannot keep the snapshot in " + os::temporary_folder() + ": " + reason +
                             "; name another folder with TMPDIR"};
}

void append_page_head(std::string& out, std::uint64_t id, std::uint16_t kind, std::size_t count,
                      std::uint32_t length) {
  append_le(out, id);
  append_le(out, kind);
  append_le(out, static_cast<std::uint16_t>(count));
  append_le(out, length - 1);
}

std::string bucket_at(std::uint64_t root) {
  std::string bytes;
  for (const std::uint64_t each : {root, std::uint64_t{0}}) append_le(bytes, each);
  return bytes;
}

}  // namespace

BoltWriter::BoltWriter() {
  if (!file_.open()) status_ = temporary_file_error();
}

void BoltWriter::flush() {
  if (status_ && !file_.append(unwritten_)) status_ = temporary_file_error();
  unwritten_.clear();
}

BoltWriter::Row BoltWriter::store(std::string_view key, std::string_view value) {
  if (unwritten_.append(key).append(value).size() >= kPieceBytes) flush();
  return {std::exchange(stored_bytes_, stored_bytes_ + key.size() + value.size()),
          static_cast<std::uint32_t>(key.size()), static_cast<std::uint32_t>(value.size())};
}

void BoltWriter::add(const std::string& bucket, std::string_view key, std::string_view value,
                     std::uint64_t order) {
  buckets_[bucket].emplace_back(store(key, value)).order = order;
}

std::uint64_t BoltWriter::plan_tree(std::deque<Row> rows, bool has_buckets) {
  std::deque<Row> parents;
  do {
    Page& page = pages_.emplace_back(Page{.id = page_count_, .has_buckets = has_buckets});
    std::size_t bytes = bolt::kHeadBytes;
    for (; !rows.empty(); rows.pop_front()) {
      const std::size_t more = bolt::kHeadBytes + rows[0].key_bytes + rows[0].value_bytes;
      // bbolt expects at least two children of a branch, so the last row gets no page of its own.
      if (bytes + more > kPageBytes && page.rows.size() >= kRowsMin && rows.size() > 1) break;
      bytes += more;
      page.rows.push_back(rows[0]);
    }
    page.length = static_cast<std::uint32_t>((bytes + kPageBytes - 1) / kPageBytes);
    page_count_ += page.length;
    if (parents.empty() && rows.empty()) return page.id;
    parents.push_back(
        {.at = page.rows[0].at, .key_bytes = page.rows[0].key_bytes, .child = page.id});
  } while (!rows.empty());
  return plan_tree(std::move(parents), false);
}

void BoltWriter::finish(std::string_view remark) {
  std::deque<Row> names;
  for (auto& [name, rows] : buckets_) {
    std::ranges::sort(rows, {}, [](const Row& row) { return std::pair(row.order, row.at); });
    names.push_back(store(name, bucket_at(plan_tree(std::move(rows), false))));
  }
  flush();
  const std::uint64_t root = plan_tree(std::move(names), true);
  for (std::uint64_t id = 0; id < 2; ++id) {
    constexpr std::uint64_t kNoFreeList = UINT64_MAX;
    std::string meta;
    for (const auto each : {bolt::kMagic, bolt::kVersion, std::uint32_t{kPageBytes}, 0U})
      append_le(meta, each);
    meta += bucket_at(root);
    for (const std::uint64_t each : {kNoFreeList, page_count_, id}) append_le(meta, each);
    append_le(meta, bolt::checksum_of(meta));
    append_page_head(metas_, id, bolt::kMeta, 0, 1);
    metas_.append(meta).resize(id * kPageBytes + bolt::kRemarkAt);
    metas_.append(remark).resize((id + 1) * kPageBytes);
  }
  bytes_left_ = page_count_ * kPageBytes;
}

Result<void> BoltWriter::append_page(std::string& out, const Page& page) const {
  const std::size_t start = out.size();
  const bool is_branch = !page.rows.empty() && page.rows[0].child != 0;
  append_page_head(out, page.id, is_branch ? bolt::kBranch : bolt::kLeaf, page.rows.size(),
                   page.length);
  std::size_t offset = bolt::kHeadBytes * page.rows.size();
  for (const Row& row : page.rows) {
    if (!is_branch) append_le(out, page.has_buckets ? 1U : 0U);
    append_le(out, static_cast<std::uint32_t>(offset));
    append_le(out, row.key_bytes);
    if (is_branch) {
      append_le(out, row.child);
    } else {
      append_le(out, row.value_bytes);
    }
    offset = offset + row.key_bytes + row.value_bytes - bolt::kHeadBytes;
  }
  std::size_t at = out.size();
  out.resize(start + page.length * kPageBytes);
  for (const Row& row : page.rows) {
    const auto place = std::span(out).subspan(at, row.key_bytes + row.value_bytes);
    if (!file_.read_at(row.at, place)) return temporary_file_error();
    at += place.size();
  }
  return {};
}

Result<std::string> BoltWriter::next() {
  if (!status_) return status_.error();
  std::string bytes = std::exchange(metas_, {});
  for (; !pages_.empty() && bytes.size() < kPieceBytes; pages_.pop_front()) {
    RETURN_IF_ERROR(append_page(bytes, pages_.front()));
  }
  digest_.add(bytes);
  bytes_left_ -= bytes.size();
  return bytes;
}

}  // namespace paxledger::etcd
