#include "disk/history/segment.hpp"

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/try.hpp"
#include "disk/history/checked_bytes.hpp"
#include "disk/storage/disk/atomic_write.hpp"
#include "disk/storage/disk/height_files.hpp"

namespace paxledger::history {
namespace {

constexpr std::string_view kMagicAndFormat{"PXLH\x01\0\0\0", 8};
constexpr std::size_t kHeaderBytes = 72;
constexpr std::size_t kBucketBytes = 252;
constexpr std::size_t kKeysPerBucket = 200;          // ten bits each: one false hit in 80
constexpr Revision kAdopted{UINT64_MAX};             // as `previous`
constexpr std::size_t kIndexedKeyBytesMax = 32'767;  // as much as kv::KeyChanges holds
constexpr std::size_t kKeyPageBytes = std::size_t{4} << 10;

// Where a key is in the filter.
struct FilterPlace {
  std::uint64_t bucket;
  std::array<unsigned, 4> bits;
};

std::uint64_t hash_of(std::string_view key) {
  std::uint64_t hash = storage::crc32c(key) * 0x9e3779b97f4a7c15;
  hash ^= hash >> 32;
  return hash * 0x9e3779b97f4a7c15;
}

FilterPlace place_of(std::uint64_t hash, std::uint64_t buckets) {
  FilterPlace place{(hash >> 44) * buckets >> 20, {}};
  for (unsigned& bit : place.bits) {
    bit = static_cast<unsigned>((hash & 2047) % (8 * kBucketBytes));
    hash >>= 11;
  }
  return place;
}

void append_span(std::string& out, const Span& span) {
  for (const std::uint64_t number : {span.first.value(), span.last.value(), span.before.value(),
                                     span.revision.value(), span.time_min.microseconds()}) {
    append_le(out, number);
  }
}

Span read_span(ByteReader& in) {
  return {in.id<Height>(), in.id<Height>(), in.id<Revision>(), in.id<Revision>(),
          Timestamp(in.number<std::uint64_t>())};
}

// Sets the fields of the replaced entry to those that the key's next change usually has.
void replace_by_own_entry(KeyChange& change) {
  if (change.version++ == 0) change.created = change.revision;
  change.previous = change.revision;
  if (change.deleted) change = {.key = change.key, .revision = change.revision};
}

// Encodes changes that come by keys, then by revisions.
class KeyPageWriter {
 public:
  explicit KeyPageWriter(Revision before) : before_(before) {}

  void add(const KeyChange& change) {
    const bool is_same_key = !hashes.empty() && change.key == key_;
    // After a gap of a mirror, the version of a key jumps. The page then names the key again.
    if (is_same_key && change.version == expected_.version && change.created == expected_.created) {
      append_varint(pages.back().second, last_change_);
    } else {
      finish();
      begin_key(change, is_same_key);
    }
    last_change_ = (change.revision.value() - revision_.value()) * 4 + (change.deleted ? 2 : 0);
    revision_ = change.revision;
    expected_ = change;
    replace_by_own_entry(expected_);
  }
  void finish() {
    if (!pages.empty()) append_varint(pages.back().second, last_change_ + 1);
  }

  std::vector<std::pair<std::string_view, std::string>> pages;  // with their first keys
  std::vector<std::uint64_t> hashes;                            // of all keys

 private:
  void begin_key(const KeyChange& change, bool is_same_key) {
    if (pages.empty() || (pages.back().second.size() >= kKeyPageBytes && !is_same_key)) {
      pages.emplace_back(change.key, "").second.reserve(kKeyPageBytes + kKeyPageBytes / 8);
      key_ = {};
    }
    std::string& page = pages.back().second;
    const std::size_t shared = shared_prefix_size(key_, change.key);
    append_varint(page, shared);
    append_varint_sized(page, change.key.substr(shared));
    const bool is_adopted = change.previous == Revision(0) && change.version > 0;
    const Revision previous = is_adopted ? kAdopted : change.previous;
    append_varint(page, previous.value());
    if (previous != Revision(0)) {
      append_varint(page, previous.value() - change.created.value());
      append_varint(page, change.version);
    }
    key_ = change.key;
    revision_ = before_;
    hashes.push_back(hash_of(key_));
  }

  Revision before_;
  std::string_view key_;
  Revision revision_;
  KeyChange expected_;
  std::uint64_t last_change_ = 0;  // not written until it is known whether another follows
};

// Visits the changes of a key page that are in the range. Returns whether the page is well-formed.
bool visit_page(std::string_view page, Revision before, const kv::KeyRange& range,
                const ChangeVisitor& visit) {
  std::string key;
  ByteReader in(page);
  while (!in.empty()) {
    key.resize(std::min<std::uint64_t>(in.varint(), key.size()));
    key += in.varint_sized();
    if (key.size() > kIndexedKeyBytesMax) return false;
    if (!range.ends_after(key)) break;
    KeyChange change{.key = key, .revision = before, .previous = Revision(in.varint())};
    if (change.previous != Revision(0)) {
      change.created = Revision(change.previous.value() - in.varint());
      change.version = in.varint();
      if (change.previous == kAdopted) change.previous = {};
    }
    const bool is_wanted = key >= range.from;
    for (std::uint64_t word = 0; word % 2 == 0;) {
      word = in.varint();
      if (in.failed()) return false;
      change.revision = change.revision.plus(word / 4);
      change.deleted = (word & 2) != 0;
      if (is_wanted) visit(change);
      // The page does not store what the key's next change replaces, because it follows from this
      // one.
      replace_by_own_entry(change);
    }
  }
  return !in.failed();
}

std::pair<SegmentHeader, std::string> encode_segment(const Table& table) {
  KeyPageWriter keys(table.span().before);
  Revision oldest_replaced(UINT64_MAX);
  table.visit_sorted([&](const KeyChange& change) {
    keys.add(change);
    note_replaced(oldest_replaced, change);
  });
  keys.finish();

  SegmentHeader header{table.span(), keys.hashes.size() / kKeysPerBucket + 1};
  header.oldest_replaced = oldest_replaced;
  std::string filter(header.buckets * kBucketBytes, '\0');
  for (const std::uint64_t hash : keys.hashes) {
    const auto [bucket, bits] = place_of(hash, header.buckets);
    char* const bytes = filter.data() + bucket * kBucketBytes;
    for (const unsigned bit : bits)
      bytes[bit / 8] = static_cast<char>(bytes[bit / 8] | 1 << bit % 8);
  }
  std::string file(kHeaderBytes + kCrcBytes, '\0');
  for (std::size_t at = 0; at < filter.size(); at += kBucketBytes) {
    append_checked(file, std::string_view(filter).substr(at, kBucketBytes));
  }
  std::string listing;
  const auto add_page = [&](std::string_view page) {
    append_varint(listing, file.size());
    append_varint(listing, page.size());
    append_checked(file, page);
  };
  append_varint(listing, keys.pages.size());
  for (const auto& [first_key, page] : keys.pages) {
    add_page(page);
    append_varint_sized(listing, first_key);
  }
  for (const BlockPage& page : table.pages()) {
    add_page(page.bytes);
    append_span(listing, page.span);
  }
  header.directory_at = file.size();
  header.directory_bytes = listing.size();
  append_checked(file, listing);

  std::string head(kMagicAndFormat);
  append_span(head, header.span);
  for (const auto number : {header.buckets, header.directory_at, header.directory_bytes}) {
    append_le(head, number);
  }
  append_le(head, storage::crc32c(head));
  file.replace(0, head.size(), head);
  return {header, std::move(file)};
}

class SegmentInMemory final : public storage::ReadOnlyFile {
 public:
  explicit SegmentInMemory(std::string_view bytes) : bytes_(bytes) {}

  Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    return bytes_.copy(into.data(), into.size(), std::min(offset, bytes_.size()));
  }
  Result<std::uint64_t> size() override { return bytes_.size(); }

 private:
  std::string_view bytes_;
};

}  // namespace

std::string segment_bytes(const Table& table) {
  return encode_segment(table).second;
}

std::string segment_path(const std::string& directory, Height first) {
  return directory + "/" + storage::height_name(first, kSegmentSuffix);
}

Result<SegmentHeader> write_segment(storage::Disk& disk, const std::string& directory,
                                    const Table& table) {
  const auto encoded = encode_segment(table);
  const SegmentHeader& header = encoded.first;
  const std::string path = segment_path(directory, header.span.first);
  RETURN_IF_ERROR(storage::write_atomically(
      disk, path + ".new", path,
      [&encoded](storage::File& out) { return out.write_at(0, encoded.second); }));
  return header;
}

Result<Segment> Segment::open(storage::Disk& disk, const std::string& directory,
                              const SegmentHeader& header) {
  if (header.state == SegmentHeader::State::missing) {
    return Error{ErrorCode::damaged,
                 "this node lacks the index of the blocks " + header.span.heights().text()};
  }
  std::string path = segment_path(directory, header.span.first);
  auto file = storage::open_expected(disk, path);
  if (!file) return as_damage(file.error());
  return Segment(std::move(*file), std::move(path), header);
}

Result<void> Segment::load_header() {
  ASSIGN_OR_RETURN(bytes, read({0, kHeaderBytes}));
  ByteReader in(bytes);
  const bool is_known = in.bytes(kMagicAndFormat.size()) == kMagicAndFormat;
  const SegmentHeader header{read_span(in), in.number<std::uint64_t>(), in.number<std::uint64_t>(),
                             in.number<std::uint64_t>()};
  ASSIGN_OR_RETURN(size, file_->size());
  if (!is_known || header.span.first != header_.span.first || header.span.empty() ||
      std::max(header.directory_at, header.directory_bytes) > size ||
      size - header.directory_at != header.directory_bytes + kCrcBytes) {
    return damage_in(path_, 0);
  }
  header_ = header;
  return {};
}

Result<SegmentHeader> Segment::read_header(storage::Disk& disk, const std::string& directory,
                                           Height first) {
  ASSIGN_OR_RETURN(segment, open(disk, directory, {{first}}));
  RETURN_IF_ERROR(segment.load_header());
  return segment.header_;
}

Result<Table> Segment::check(storage::Disk& disk, const std::string& directory, Height first) {
  ASSIGN_OR_RETURN(segment, open(disk, directory, {{first}}));
  segment.file_->drop_cache();
  RETURN_IF_ERROR(segment.load_header());
  return segment.load_checked();
}

Result<Table> Segment::decode(std::string_view bytes, Height first) {
  Segment segment(std::make_unique<SegmentInMemory>(bytes), "the index", {{first}});
  RETURN_IF_ERROR(segment.load_header());
  return segment.load_checked();
}

Result<Segment::Stored> Segment::read_stored(storage::Disk& disk, const std::string& directory,
                                             Height first) {
  ASSIGN_OR_RETURN(segment, open(disk, directory, {{first}}));
  segment.file_->drop_cache();
  RETURN_IF_ERROR(segment.load_header());
  RETURN_IF_ERROR(segment.read_directory());
  const SegmentHeader& header = segment.header_;

  // The parts follow each other without gaps.
  std::string file;
  file.reserve(header.directory_at + header.directory_bytes + kCrcBytes);
  const auto read_next = [&](std::uint64_t bytes) -> Result<void> {
    ASSIGN_OR_RETURN(part, segment.read({file.size(), bytes}));
    append_checked(file, part);
    return {};
  };
  RETURN_IF_ERROR(read_next(kHeaderBytes));
  for (std::uint64_t bucket = 0; bucket < header.buckets; ++bucket) {
    RETURN_IF_ERROR(read_next(kBucketBytes));
  }
  for (const auto& [key, place] : segment.key_pages_) RETURN_IF_ERROR(read_next(place.bytes));
  for (const auto& [span, place] : segment.block_pages_) RETURN_IF_ERROR(read_next(place.bytes));
  RETURN_IF_ERROR(read_next(header.directory_bytes));
  return Stored{header.span, std::move(file)};
}

Result<std::string> Segment::read(Place place) {
  bytes_read_ += place.bytes + kCrcBytes;
  return read_checked(*file_, path_, place.at, place.bytes);
}

Result<bool> Segment::may_have(std::string_view key) {
  const auto [bucket, bits] = place_of(hash_of(key), header_.buckets);
  ASSIGN_OR_RETURN(
      bytes, read({kHeaderBytes + kCrcBytes + bucket * (kBucketBytes + kCrcBytes), kBucketBytes}));
  return std::ranges::all_of(bits,
                             [&](unsigned bit) { return (bytes[bit / 8] >> bit % 8 & 1) != 0; });
}

Result<void> Segment::read_directory() {
  if (directory_) return {};
  ASSIGN_OR_RETURN(bytes, read({header_.directory_at, header_.directory_bytes}));
  directory_ = std::make_unique<std::string>(std::move(bytes));
  ByteReader in(*directory_);
  for (std::uint64_t key_pages = in.varint(); !in.empty();) {
    const Place place{in.varint(), in.varint()};
    if (place.bytes > header_.directory_at) in.fail();
    if (key_pages_.size() < key_pages) {
      key_pages_.emplace_back(in.varint_sized(), place);
    } else {
      block_pages_.emplace_back(read_span(in), place);
    }
  }
  if (in.failed() || block_pages_.empty()) {
    // The next call must not take what was read so far for a valid directory.
    key_pages_.clear();
    block_pages_.clear();
    directory_.reset();
    return damage_in(path_, header_.directory_at);
  }
  return {};
}

Result<void> Segment::visit(const kv::KeyRange& range, const ChangeVisitor& visit) {
  if (range.is_one_key()) {
    ASSIGN_OR_RETURN(possible, may_have(range.from));
    if (!possible) return {};
  }
  RETURN_IF_ERROR(read_directory());
  auto page = std::ranges::partition_point(
      key_pages_, [&range](const auto& each) { return each.first <= range.from; });
  if (page != key_pages_.begin()) --page;
  for (; page != key_pages_.end() && range.ends_after(page->first); ++page) {
    ASSIGN_OR_RETURN(bytes, read(page->second));
    if (!visit_page(bytes, header_.span.before, range, visit))
      return damage_in(path_, page->second.at);
  }
  return {};
}

Result<std::vector<Span>> Segment::spans() {
  RETURN_IF_ERROR(read_directory());
  std::vector<Span> spans;
  spans.reserve(block_pages_.size());
  for (const auto& [span, place] : block_pages_) spans.push_back(span);
  return spans;
}

Result<BlockPage> Segment::block_page(std::size_t index) {
  ASSIGN_OR_RETURN(bytes, read(block_pages_[index].second));
  return BlockPage{block_pages_[index].first, std::move(bytes)};
}

Result<Table> Segment::load(Height last) {
  RETURN_IF_ERROR(read_directory());
  const Span& all = header_.span;
  Table table({all.first, Height(all.first.value() - 1), all.before, all.before});
  for (std::size_t index = 0; index < block_pages_.size(); ++index) {
    ASSIGN_OR_RETURN(page, block_page(index));
    for (const BlockSummary& block : page.blocks()) {
      if (block.height <= last) table.add(block);
    }
  }
  kv::KeyChanges changes;
  RETURN_IF_ERROR(visit({}, [&](const KeyChange& change) {
    if (change.revision <= table.span().revision) changes.add(change);
  }));
  std::vector<std::uint32_t> order(changes.size());
  std::iota(order.begin(), order.end(), 0U);
  std::ranges::stable_sort(order, {}, [&changes](std::uint32_t i) { return changes[i].revision; });
  for (const std::uint32_t i : order) table.add(changes[i]);
  return table;
}

Result<Table> Segment::load_checked() {
  ASSIGN_OR_RETURN(table, load(header_.span.last));
  const std::string expected = encode_segment(table).second;
  std::string found(expected.size() + 1, '\0');
  const auto count = file_->read_at(0, found);
  if (!count) return as_damage(count.error());
  found.resize(*count);
  if (found == expected) return table;
  const auto same = std::ranges::mismatch(found, expected).in1 - found.begin();
  return damage_in(path_, static_cast<std::uint64_t>(same));
}

}  // namespace paxledger::history
