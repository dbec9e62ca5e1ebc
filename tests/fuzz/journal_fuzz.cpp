// The journal of the ZeroMQ front, as the next front finds and reads it.
#include <unistd.h>

#include <fstream>

#include "base/byte_reader.hpp"
#include "base/invariant.hpp"
#include "disk/storage/disk/crc32c.hpp"
#include "fuzz/target.hpp"
#include "servers/zeromq/journal/journal.hpp"

namespace paxledger::fuzz {
namespace {

const zeromq::JournalEntry kFuzzedJournal{0x0123456789ABCDEF, "topic", "tcp://127.0.0.1:5577"};

bool fuzz_journal_entry(std::string_view input) {
  const Result<zeromq::JournalEntry> entry = zeromq::JournalEntry::parse(input);
  if (!entry) return false;
  const Result<zeromq::JournalEntry> again = zeromq::JournalEntry::parse(entry->encode());
  invariant(again && again->topic == entry->topic, "an entry survives its encoder");
  return true;
}

Seeds journal_entry_seeds() {
  return {kFuzzedJournal.encode()};
}

// Returns whether no message is missing.
bool read_whole_journal(zeromq::Journal& journal) {
  bool is_whole = true;
  std::uint64_t next = journal.confirmed();
  while (const std::optional<zeromq::Journal::Record> record = *journal.read()) {
    invariant(record->first + record->count > next, "each record has a further message, or a gap");
    is_whole = is_whole && record->first == next;
    next = record->first + record->count;
  }
  invariant(next >= journal.end() && journal.unread_bytes() == 0, "a reader comes to the end");
  return is_whole && !journal.empty();
}

bool fuzz_journal_segment(std::string_view input) {
  namespace fs = std::filesystem;
  const fs::path dir = fs::temp_directory_path() / ("journal-fuzz-" + std::to_string(::getpid()));
  fs::create_directories(dir / "1");
  std::ofstream(dir / "1" / zeromq::kJournalEntryFile) << kFuzzedJournal.encode();
  std::ofstream(dir / "1" / zeromq::segment_name(0)) << input;

  zeromq::JournalRoot root({.dir = dir});
  std::vector<zeromq::JournalRemains> remains = root.take_remains();
  invariant(remains.size() == 1, "no segment keeps a front from adopting a journal");
  zeromq::Journal journal(root, std::move(remains.front()));
  const bool is_whole = read_whole_journal(journal);
  root.finish();
  fs::remove_all(dir);
  return is_whole;
}

Seeds journal_segment_seeds() {
  std::string segment;
  for (std::uint64_t first = 0; first < 6; first += 2) {
    std::string values;
    append_varint_sized(values, "message");
    append_varint_sized(values, std::string(first * 40, 'x'));
    const zeromq::RecordHead head{.first = first,
                                  .count = 2,
                                  .size = static_cast<std::uint32_t>(values.size()),
                                  .values_crc = storage::crc32c(values)};
    segment += head.encode(kFuzzedJournal.id) + values;
  }
  return {segment, segment.substr(0, segment.size() - 3)};
}

}  // namespace

Targets journal_targets() {
  return {{"journal_entry", fuzz_journal_entry, journal_entry_seeds},
          {"journal_segment", fuzz_journal_segment, journal_segment_seeds, 500}};
}

}  // namespace paxledger::fuzz
