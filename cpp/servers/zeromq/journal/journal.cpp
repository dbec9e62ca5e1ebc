#include "servers/zeromq/journal/journal.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "base/byte_reader.hpp"
#include "base/invariant.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "disk/storage/disk/crc32c.hpp"

namespace paxledger::zeromq {
namespace {

// A record of this size is written at once. It is still in the processor's cache then.
constexpr std::size_t kRecordBytes = std::size_t{128} << 10;
// After this many ticks without a message, the confirmed ones leave the disk.
constexpr int kIdleTicksMax = 10;

// One call writes both parts, unless the disk is full. The second call then says so.
bool write_both(int file, std::string_view head, std::string_view values) {
  const std::array<iovec, 2> parts{{{const_cast<char*>(head.data()), head.size()},
                                    {const_cast<char*>(values.data()), values.size()}}};
  const auto written =
      static_cast<std::size_t>(std::max<ssize_t>(::writev(file, parts.data(), 2), 0));
  const std::size_t of_head = std::min(written, head.size());
  return os::write_fully(file, head.substr(of_head)) &&
         os::write_fully(file, values.substr(written - of_head));
}

}  // namespace

Journal::Journal(JournalRoot& root, JournalRemains remains)
    : root_(&root),
      entry_(std::move(remains.entry)),
      since_(remains.since),
      folder_(std::move(remains.folder)),
      segments_(std::move(remains.segments)),
      written_(remains.end),
      is_adopted_(true) {
  for (const JournalSegment& segment : segments_) file_bytes_ += segment.size;
  unread_bytes_ = file_bytes_;
  confirm(remains.confirmed);
}

// --- writing ------------------------------------------------------------------------------------

void Journal::append(std::string_view value) {
  if (value.size() >= kRecordBytes && problem_.empty()) write();
  append_varint_sized(unwritten_, value);
  ++unwritten_count_;
  if (unwritten_.size() >= kRecordBytes && problem_.empty()) write();
}

void Journal::write() {
  if (unwritten_count_ == 0) return;
  const Result<void> written = write_record();
  problem_ = written ? "" : written.error().message;
  if (!written) return;
  written_ += std::exchange(unwritten_count_, 0);
  unwritten_.clear();
  if (unwritten_.capacity() > 4 * kRecordBytes) unwritten_.shrink_to_fit();
}

Result<void> Journal::write_record() {
  if (!write_file_.is_open()) RETURN_IF_ERROR(begin_segment());
  const RecordHead head{.first = written_,
                        .confirmed = confirmed_,
                        .time = os::wall_now(),
                        .count = unwritten_count_,
                        .size = static_cast<std::uint32_t>(unwritten_.size()),
                        .values_crc = storage::crc32c(unwritten_)};
  JournalSegment& segment = segments_.back();
  if (!write_both(write_file_.get(), head.encode(entry_.id), unwritten_)) {
    const Error error = journal_error("write", folder_.file_of(segment));
    // The next record must not follow a part of this one.
    const bool is_cut = ::ftruncate(write_file_.get(), static_cast<off_t>(segment.size)) == 0;
    if (!is_cut) write_file_.reset();
    return error;
  }
  const std::uint64_t bytes = RecordHead::kBytes + unwritten_.size();
  segment.size += bytes;
  file_bytes_ += bytes;
  unread_bytes_ += bytes;
  if (segment.size >= root_->segment_bytes()) write_file_.reset();
  return {};
}

Result<void> Journal::begin_segment() {
  check_folder();
  if (!folder_.lock.is_open()) {
    ASSIGN_OR_RETURN(created, root_->create_folder(entry_));
    folder_ = std::move(created);
  }
  const JournalSegment segment{.first = written_};
  const std::filesystem::path file = folder_.file_of(segment);
  write_file_ = os::Descriptor(
      ::open(file.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0600));
  if (!write_file_.is_open()) return journal_error("create", file);
  // A failed write may have left this segment empty.
  if (segments_.empty() || segments_.back().first != written_) segments_.push_back(segment);
  return {};
}

// --- reading ------------------------------------------------------------------------------------

Result<std::optional<Journal::Record>> Journal::read() {
  while (unread_bytes_ > 0) {
    if (read_offset_ == segments_[read_segment_].size) {
      leave_read_segment();
      continue;
    }
    ASSIGN_OR_RETURN(record, read_in_segment());
    if (!record || record->first + record->count <= std::max(read_end_, confirmed_)) continue;
    read_end_ = record->first + record->count;
    return record;
  }
  // Damage has taken the last messages.
  if (std::max(read_end_, confirmed_) >= written_) return std::optional<Record>();
  read_end_ = written_;
  return std::optional(Record{.first = written_, .time = os::wall_now()});
}

// Returns nothing after it has skipped damage.
Result<std::optional<Journal::Record>> Journal::read_in_segment() {
  const JournalSegment& segment = segments_[read_segment_];
  const std::uint64_t left = segment.size - read_offset_;
  if (!read_file_.is_open())
    read_file_ = os::Descriptor(::open(folder_.file_of(segment).c_str(), O_RDONLY | O_CLOEXEC));
  if (!read_file_.is_open()) {
    if (errno != ENOENT) return journal_error("read", folder_.file_of(segment));
    advance(left);
    return std::optional<Record>();
  }
  ASSIGN_OR_RETURN(start,
                   read_bytes(read_offset_, std::min<std::uint64_t>(RecordHead::kBytes, left)));
  const std::optional<RecordHead> head = RecordHead::parse(start.view(), entry_.id);
  if (head && head->size <= left - RecordHead::kBytes && head->end() <= written_) {
    ASSIGN_OR_RETURN(values, read_bytes(read_offset_ + RecordHead::kBytes, head->size));
    if (head->describes(values.view())) {
      advance(RecordHead::kBytes + head->size);
      return std::optional(Record{head->first, head->count, head->time, std::move(values)});
    }
  }
  RETURN_IF_ERROR(skip_damage());
  return std::optional<Record>();
}

// The result is shorter if somebody has shortened the file.
Result<SharedBytes> Journal::read_bytes(std::uint64_t offset, std::uint64_t size) const {
  const auto buffer = std::make_shared_for_overwrite<char[]>(size);
  const ssize_t count = ::pread(read_file_.get(), buffer.get(), size, static_cast<off_t>(offset));
  if (count < 0) return journal_error("read", folder_.file_of(segments_[read_segment_]));
  return SharedBytes(buffer, {buffer.get(), static_cast<std::size_t>(count)});
}

Result<void> Journal::skip_damage() {
  const JournalSegment& segment = segments_[read_segment_];
  const std::uint64_t left = segment.size - read_offset_ - 1;
  ASSIGN_OR_RETURN(rest, read_bytes(read_offset_ + 1, left));
  const std::size_t next = find_record_head(rest.view(), entry_.id);
  root_->keep_damaged(folder_.file_of(segment), entry_.id);
  has_kept_damage_ = true;
  advance(1 + (next < rest.size() ? next : left));
  return {};
}

void Journal::advance(std::uint64_t bytes) {
  read_offset_ += bytes;
  unread_bytes_ -= bytes;
}

void Journal::leave_read_segment() {
  unread_bytes_ -= segments_[read_segment_].size - read_offset_;
  ++read_segment_;
  read_offset_ = 0;
  read_file_.reset();
}

// --- deleting and syncing -----------------------------------------------------------------------

void Journal::confirm(std::uint64_t index) {
  confirmed_ = std::clamp(index, confirmed_, written_);
  while (segments_.size() > 1 && segments_[1].first <= confirmed_) remove_first_segment();
  if (segments_.size() == 1 && !write_file_.is_open() && confirmed_ == written_)
    remove_first_segment();
}

void Journal::give_up(std::uint64_t index) {
  if (!has_kept_damage_) root_->keep_damaged(folder_.path / segment_name(index), entry_.id);
  confirm(index);
}

// The next message gets a new folder. Of the earlier ones, those in memory or in an open file are
// still stored.
void Journal::check_folder() {
  struct stat folder {};
  if (::fstat(folder_.lock.get(), &folder) != 0 || folder.st_nlink > 0) return;
  folder_.lock.reset();
  write_file_.reset();
  deleted_end_ = written_;
}

void Journal::remove_first_segment() {
  if (read_segment_ == 0) leave_read_segment();
  --read_segment_;
  file_bytes_ -= segments_.front().size;
  root_->remove_file(folder_.file_of(segments_.front()));
  segments_.pop_front();
}

void Journal::tick() {
  if (!segments_.empty()) check_folder();
  write();
  if (std::max({confirmed_, synced_, deleted_end_}) < written_at_tick_ &&
      !root_->is_syncing(entry_.id))
    sync();
  const bool is_idle =
      std::exchange(written_at_tick_, written_) == written_ && confirmed_ == written_;
  idle_ticks_ = is_idle ? std::min(idle_ticks_ + 1, kIdleTicksMax) : 0;
  // An empty segment stays, because the next one would get the name of a file that is being
  // deleted.
  if (idle_ticks_ < kIdleTicksMax || segments_.empty() || segments_.back().size == 0) return;
  write_file_.reset();
  unwritten_.shrink_to_fit();
  confirm(confirmed_);
}

void Journal::sync() {
  std::vector<std::filesystem::path> files;
  for (auto segment = segments_.rbegin(); segment != segments_.rend(); ++segment) {
    files.push_back(folder_.file_of(*segment));
    if (segment->first <= synced_) break;
  }
  files.push_back(folder_.path);
  synced_ = written_;
  root_->sync(entry_.id, std::move(files));
}

void Journal::close(std::function<void()> removed) {
  check_folder();
  write();
  if (!folder_.lock.is_open()) return;
  write_file_.reset();
  read_file_.reset();
  if (confirmed_ == written_) return root_->remove_folder(std::move(folder_), std::move(removed));
  // An empty record in a segment of its own tells a file that is cut later from a torn write.
  if (!is_adopted_ && unwritten_count_ == 0) std::ignore = write_record();
  write_file_.reset();
  sync();
  root_->release_folder(std::move(folder_));
}

}  // namespace paxledger::zeromq
