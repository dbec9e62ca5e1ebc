// The messages that one entry has read, on the front's disk until the cluster has confirmed them.
//
// Every message takes the same way: append(), write(), read(), confirm(). Its index counts the
// messages before it, as the entry's counter in the cluster does (logic/publish_queue.hpp). So
// whoever finds the journal after a crash can store exactly the messages that are missing.
//
// A written message survives the end of the process. One that is unconfirmed for a whole tick is
// also synced, so a cluster that keeps up costs the disk no sync.
//
// Invariants:
//  1. confirmed() <= end(), and the segments have all written messages from confirmed() on.
//  2. A journal that was adopted gets no further messages.
//  3. The loop only reads and writes files. JournalRoot's thread syncs and deletes them.
#pragma once

#include <algorithm>

#include "base/bytes.hpp"
#include "servers/zeromq/journal/root.hpp"

namespace paxledger::zeromq {

class Journal {
 public:
  struct Record {
    std::uint64_t first = 0;  // It is beyond the end of the last record if damage lies between.
    std::uint32_t count = 0;
    Timestamp time;
    SharedBytes values;  // each with its length as a varint
  };

  // A new journal gets its folder with its first message.
  Journal(JournalRoot& root, JournalEntry entry) : root_(&root), entry_(std::move(entry)) {}
  Journal(JournalRoot& root, JournalRemains remains);

  void append(std::string_view value);
  // Writes what was appended. After a failure that stays in memory, and problem() says why.
  void write();
  // Returns the next written record, or nothing at the end. Errors: io; a later call tries again.
  [[nodiscard]] Result<std::optional<Record>> read();
  // The messages before this index need not be kept or read any more.
  void confirm(std::uint64_t index);
  // Leaves a mark for a person that the messages before this index are lost, and confirms them.
  void give_up(std::uint64_t index);
  // Call it ten times a second.
  void tick();
  // Removes the journal if it is empty, and then calls `removed` on another thread. Otherwise it
  // syncs the journal, and leaves it for the next front.
  void close(std::function<void()> removed);

  [[nodiscard]] const JournalEntry& entry() const { return entry_; }
  // Returns about when an adopted journal got its oldest message.
  [[nodiscard]] std::optional<Timestamp> since() const { return since_; }
  [[nodiscard]] std::uint64_t confirmed() const { return confirmed_; }
  [[nodiscard]] std::uint64_t end() const { return written_ + unwritten_count_; }
  [[nodiscard]] bool empty() const { return confirmed_ == end(); }
  // Returns how many unconfirmed messages the next front would not find.
  [[nodiscard]] std::uint64_t unsaved_count() const {
    return unwritten_count_ + deleted_end_ - std::min(deleted_end_, confirmed_);
  }
  // Returns the size of what read() has not returned yet.
  [[nodiscard]] std::uint64_t unread_bytes() const { return unread_bytes_ + unwritten_.size(); }
  [[nodiscard]] std::uint64_t file_bytes() const { return file_bytes_; }
  // Returns why the last write has failed, or an empty text.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  [[nodiscard]] Result<void> write_record();
  [[nodiscard]] Result<void> begin_segment();
  [[nodiscard]] Result<std::optional<Record>> read_in_segment();
  [[nodiscard]] Result<SharedBytes> read_bytes(std::uint64_t offset, std::uint64_t size) const;
  [[nodiscard]] Result<void> skip_damage();
  void advance(std::uint64_t bytes);
  void leave_read_segment();
  void remove_first_segment();
  void check_folder();
  void sync();

  JournalRoot* root_;
  JournalEntry entry_;
  std::optional<Timestamp> since_;
  JournalFolder folder_;
  std::deque<JournalSegment> segments_;
  std::uint64_t file_bytes_ = 0;
  std::uint64_t confirmed_ = 0;

  std::string unwritten_;  // the values of the next record
  std::uint32_t unwritten_count_ = 0;
  std::uint64_t written_ = 0;  // messages
  os::Descriptor write_file_;  // the last segment, while it takes further records
  std::string problem_;
  std::uint64_t deleted_end_ = 0;  // Somebody has deleted the files of the messages before it.
  bool is_adopted_ = false;

  std::size_t read_segment_ = 0;  // an index into `segments_`, or its size
  std::uint64_t read_offset_ = 0;
  os::Descriptor read_file_;
  std::uint64_t read_end_ = 0;  // the index after the last record that was read
  std::uint64_t unread_bytes_ = 0;
  bool has_kept_damage_ = false;

  std::uint64_t synced_ = 0;  // messages, including those whose sync is under way
  std::uint64_t written_at_tick_ = 0;
  int idle_ticks_ = 0;
};

}  // namespace paxledger::zeromq
