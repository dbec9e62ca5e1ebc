#include "disk/history/base.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "disk/history/checked_bytes.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/disk/large_files.hpp"

namespace paxledger::history {
namespace {

constexpr std::string_view kBaseMagicAndFormat{"PXLB\x01\0\0\0", 8};
constexpr std::size_t kTrailerBytes = 16;
constexpr std::size_t kBasePageBytes = std::size_t{32} << 10;

// Cuts entries into pages, and adds those to `listing`.
std::string pages_of(std::string_view entries, std::string& listing) {
  std::string pages;
  while (!entries.empty()) {
    std::size_t bytes = 0;
    ByteReader in(entries);
    const std::string_view first_key = ByteReader(entries).sized();
    while (!in.empty() && bytes < kBasePageBytes) bytes += kv::read_entry(in).encoded_size();
    append_varint(listing, bytes);
    append_varint_sized(listing, first_key);
    append_checked(pages, entries.substr(0, bytes));
    entries.remove_prefix(bytes);
  }
  return pages;
}

}  // namespace

std::string base_path(const std::string& directory, Height height) {
  return directory + "/" + storage::height_name(height, kBaseSuffix);
}

Result<void> BaseWriter::begin() {
  RETURN_IF_ERROR(disk_.make_directories(directory_));
  RETURN_IF_ERROR(disk_.sync_directory(storage::parent_of(directory_)));
  ASSIGN_OR_RETURN(is_left_over, disk_.exists(temporary()));
  if (is_left_over) RETURN_IF_ERROR(disk_.remove(temporary()));
  ASSIGN_OR_RETURN(file, disk_.open(temporary(), storage::Disk::Access::create));
  file_ = std::move(file);
  return {};
}

Result<void> BaseWriter::add(std::string_view entries) {
  if (entries.empty()) return {};
  const std::string pages = pages_of(entries, listing_);
  RETURN_IF_ERROR(storage::write_steadily(*file_, size_, pages));
  size_ += pages.size();
  return {};
}

Result<void> BaseWriter::finish() {
  std::string trailer(kBaseMagicAndFormat);
  append_le(trailer, size_);
  std::string end;
  append_checked(end, listing_);
  append_checked(end, trailer);
  RETURN_IF_ERROR(file_->write_at(size_, end));
  RETURN_IF_ERROR(file_->sync());
  RETURN_IF_ERROR(disk_.rename(temporary(), path_));
  return disk_.sync_directory(directory_);
}

void BaseWriter::abandon() {
  file_.reset();
  (void)disk_.remove(temporary());
}

Result<void> write_base(storage::Disk& disk, const std::string& directory, Height height,
                        const BaseEntries& next) {
  BaseWriter writer(disk, directory, height);
  const auto write = [&]() -> Result<void> {
    RETURN_IF_ERROR(writer.begin());
    for (;;) {
      ASSIGN_OR_RETURN(entries, next());
      if (!entries) return writer.finish();
      RETURN_IF_ERROR(writer.add(*entries));
    }
  };
  auto written = write();
  if (!written) writer.abandon();
  return written;
}

Result<Base> Base::open(storage::Disk& disk, const std::string& directory, Height height) {
  const std::string path = base_path(directory, height);
  auto file = storage::open_expected(disk, path);
  if (!file) return as_damage(file.error());
  const auto size = (*file)->size();
  if (!size) return as_damage(size.error());
  if (*size < kTrailerBytes + 2 * kCrcBytes) return damage_in(path, 0);
  const std::uint64_t listing_end = *size - kTrailerBytes - 2 * kCrcBytes;
  ASSIGN_OR_RETURN(trailer, read_checked(**file, path, listing_end + kCrcBytes, kTrailerBytes));
  const auto listing_at = read_le<std::uint64_t>(trailer, kBaseMagicAndFormat.size());
  if (!trailer.starts_with(kBaseMagicAndFormat) || listing_at > listing_end) {
    return damage_in(path, listing_end);
  }
  ASSIGN_OR_RETURN(listing, read_checked(**file, path, listing_at, listing_end - listing_at));
  Base base(std::move(*file), path, height);
  ByteReader in(listing);
  for (std::uint64_t at = 0; !in.empty(); at += base.pages_.back().bytes + kCrcBytes) {
    const std::uint64_t bytes = in.varint();
    base.pages_.push_back({std::string(in.varint_sized()), at, bytes});
    if (bytes > listing_at) in.fail();
  }
  if (in.failed()) return damage_in(path, listing_at);
  return base;
}

Result<std::string_view> Base::page(std::size_t index) {
  if (!last_read_ || last_read_->first != index) {
    auto bytes = read_checked(*file_, path_, pages_[index].at, pages_[index].bytes);
    if (!bytes && bytes.error().code == ErrorCode::damaged) is_damaged_ = true;
    if (!bytes) return bytes.error();
    last_read_.emplace(index, std::move(*bytes));
  }
  return std::string_view(last_read_->second);
}

Result<std::optional<kv::Entry>> Base::find(std::string_view key) {
  const auto later = std::ranges::partition_point(
      pages_, [key](const Page& each) { return each.first_key <= key; });
  if (later == pages_.begin()) return std::optional<kv::Entry>();
  ASSIGN_OR_RETURN(entries, page(static_cast<std::size_t>(later - pages_.begin()) - 1));
  for (ByteReader in(entries); !in.empty();) {
    const kv::Entry entry = kv::read_entry(in);
    if (entry.key == key && !in.failed()) return std::optional(entry);
  }
  return std::optional<kv::Entry>();
}

}  // namespace paxledger::history
