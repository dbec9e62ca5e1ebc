// A segment is a part of the index on disk (docs/spec/history-format.md). It is written as a
// whole from a table, with the changes sorted by key. A search for a range reads the directory and
// then only the key pages of that range. A search for one key first asks the Bloom filter.
//
//   file       := <dir>/history/<height of its first block, 20 digits>.history
//                 header bucket* key_page* block_page* directory      each followed by its CRC32C
//   header     := "PXLH" format:u32 span buckets:u64 directory_at:u64 directory_bytes:u64
//   span       := first:u64 last:u64 before:u64 revision:u64 time_min:u64
//   bucket     := bytes[252]                  a Bloom filter of the keys, in parts
//   key_page   := { shared:var rest:varstr previous:var [ created:var version:var ] change+ }*
//   change     := var                         4 × revision, plus 2 if deleted, plus 1 if the last
//   block_page := summary*                    disk/history/table.hpp
//   directory  := count:var { at:var bytes:var first_key:varstr }* { at:var bytes:var span }*
//
// Keys rise, and begin with `shared` bytes of the one before. `previous`, `created` and `version`
// are of the key before its first change here; `created` counts down from `previous`. The revision
// of a change counts from that of the one before, or from `before`. An adopted key has the highest
// number as `previous`, if it had earlier versions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "disk/history/table.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::history {

inline constexpr std::string_view kSegmentSuffix = ".history";

// All that is kept in memory of a segment.
struct SegmentHeader {
  Span span;
  std::uint64_t buckets = 0;
  std::uint64_t directory_at = 0;
  std::uint64_t directory_bytes = 0;
  // The oldest revision of a value that its changes replace. It is not stored, so a reader finds it
  // again after a start.
  mutable std::optional<Revision> oldest_replaced;

  enum class State : std::uint8_t {
    whole,
    damaged,  // A read has failed. The other pages still serve.
    missing,  // No usable file has these blocks, and `span` follows from the neighbours.
  };
  State state = State::whole;
  bool is_unconfirmed = false;  // The segment was copied from less than a majority.
};

// Lowers `oldest` to the revision that this change replaced, if that is older.
inline void note_replaced(Revision& oldest, const KeyChange& change) {
  if (change.previous != Revision(0)) oldest = std::min(oldest, change.previous);
}

[[nodiscard]] std::string segment_path(const std::string& directory, Height first);

// Writes the file atomically and durably. It replaces a segment that begins with the same block.
// Errors: io, disk_full.
[[nodiscard]] Result<SegmentHeader> write_segment(storage::Disk& disk, const std::string& directory,
                                                  const Table& table);

// Returns the bytes of that file. Equal tables give equal bytes on every node.
[[nodiscard]] std::string segment_bytes(const Table& table);

// Errors of all functions: io; damaged, also for another format.
class Segment {
 public:
  static Result<SegmentHeader> read_header(storage::Disk& disk, const std::string& directory,
                                           Height first);
  static Result<Segment> open(storage::Disk& disk, const std::string& directory,
                              const SegmentHeader& header);

  // Reads the file past the cache, with load_checked().
  static Result<Table> check(storage::Disk& disk, const std::string& directory, Height first);
  // Decodes and checks the segment_bytes() that a peer has sent.
  static Result<Table> decode(std::string_view bytes, Height first);

  // Reads the file past the cache, and tests only its checksums. That finds damage but not forgery,
  // with a small part of the time and memory that a table takes.
  struct Stored {
    Span span;
    std::string bytes;
  };
  static Result<Stored> read_stored(storage::Disk& disk, const std::string& directory,
                                    Height first);

  // Visits the changes by key, then by revision. `visit` may shrink the range, to end early.
  Result<void> visit(const kv::KeyRange& range, const ChangeVisitor& visit);
  // Returns the span of each page of block summaries.
  Result<std::vector<Span>> spans();
  // Precondition: spans() has this index.
  Result<BlockPage> block_page(std::size_t index);
  // Loads its blocks up to `last`, with their changes.
  Result<Table> load(Height last);
  // Loads all of it, and checks that write_segment() would make exactly this file of the result.
  Result<Table> load_checked();

  [[nodiscard]] std::size_t bytes_read() const { return bytes_read_; }

 private:
  struct Place {
    std::uint64_t at = 0;
    std::uint64_t bytes = 0;
  };
  Segment(std::unique_ptr<storage::File> file, std::string path, const SegmentHeader& header)
      : file_(std::move(file)), path_(std::move(path)), header_(header) {}
  Result<void> load_header();
  Result<std::string> read(Place place);
  Result<bool> may_have(std::string_view key);
  Result<void> read_directory();

  std::unique_ptr<storage::File> file_;
  std::string path_;
  SegmentHeader header_;
  std::size_t bytes_read_ = 0;
  // read_directory() fills in these three.
  std::unique_ptr<std::string> directory_;
  std::vector<std::pair<std::string_view, Place>> key_pages_;  // with their first keys
  std::vector<std::pair<Span, Place>> block_pages_;
};

}  // namespace paxledger::history
