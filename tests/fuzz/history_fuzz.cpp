// The files of the history, and the outcomes of commands that they hold.

#include "base/invariant.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/kv/commands/outcome.hpp"
#include "disk/history/base.hpp"
#include "disk/history/base_doubts.hpp"
#include "disk/history/segment.hpp"
#include "fuzz/memory_files.hpp"
#include "fuzz/samples.hpp"
#include "fuzz/target.hpp"

namespace paxledger::fuzz {
namespace {

// Applies the commands of a sample, and returns what a node would add to its history.
std::vector<kv::BlockRecord> sample_records(const std::string& cluster) {
  engine::AppliedState state(ClusterId(1));
  std::vector<kv::BlockRecord> records;
  for (const std::string& command : sample_commands(cluster)) {
    const SharedBytes batch = engine::encode_batch({}, 0, {SharedBytes(command)});
    records.push_back(state.apply_batch(*engine::decode_batch(batch)).record);
  }
  return records;
}

bool fuzz_index_segment(std::string_view input) {
  // A query reads single pages, without the comparison of the whole file that decode() makes.
  sim::SimulatedDisk disk;
  put_file(disk, history::segment_path("history", Height(1)), input);
  if (const auto header = history::Segment::read_header(disk, "history", Height(1))) {
    auto segment = history::Segment::open(disk, "history", *header);
    for (const kv::KeyRange& range : {kv::KeyRange::of_key("key"), kv::KeyRange{"b", "t"}}) {
      (void)segment->visit(range, [](const kv::KeyChange&) {});
    }
  }
  const auto table = history::Segment::decode(input, Height(1));
  if (!table) return false;
  invariant(history::segment_bytes(*table) == input, "a table has one encoding");
  return true;
}

Seeds index_segment_seeds() {
  Seeds seeds;
  for (const char* const cluster : {"85e0529/timers", "85e0529/etcd"}) {
    history::Table table({.first = Height(1)});
    for (kv::BlockRecord& record : sample_records(cluster)) table.add(std::move(record));
    seeds.push_back(history::segment_bytes(table));
  }
  return seeds;
}

bool fuzz_outcomes(std::string_view input) {
  const auto outcomes = kv::decode_outcomes(input);
  if (!outcomes) return false;
  for (const kv::Outcome& outcome : *outcomes) (void)outcome.text();
  return true;
}

Seeds outcome_seeds() {
  Seeds seeds;
  for (const kv::BlockRecord& record : sample_records("85e0529/killed"))
    seeds.push_back(record.outcomes);
  return seeds;
}

bool fuzz_history_base(std::string_view input) {
  sim::SimulatedDisk disk;
  put_file(disk, history::base_path("history", Height(1)), input);
  put_file(disk, "history/base.doubts", input);
  const auto doubts = history::read_base_doubts(disk, "history");
  if (doubts && !doubts->unconfirmed.empty()) return true;
  auto base = history::Base::open(disk, "history", Height(1));
  if (!base) return false;
  for (std::size_t i = 0; i < base->page_count(); ++i) (void)base->page(i);
  const auto found = base->find("key");
  return found && found->has_value();
}

Seeds history_base_seeds() {
  std::optional<std::string> entries = "";
  for (const char* const key : {"a", "key", "z"}) {
    kv::append_entry(*entries, {key, "value", Revision(1), Revision(2), 2, LeaseId(3)});
  }
  const auto next = [&]() -> Result<std::optional<std::string>> {
    return std::exchange(entries, std::nullopt);
  };
  sim::SimulatedDisk disk;
  invariant(disk.make_directories("history").ok(), "the folder can be created");
  invariant(history::write_base(disk, "history", Height(1), next).ok(), "the base can be written");
  invariant(history::write_base_doubts(disk, "history", {.unconfirmed = {Revision(2)}}).ok(),
            "the doubts can be written");
  return {*storage::read_file(disk, history::base_path("history", Height(1))),
          *storage::read_file(disk, "history/base.doubts")};
}

}  // namespace

Targets history_targets() {
  return {{"index_segment", fuzz_index_segment, index_segment_seeds},
          {"outcomes", fuzz_outcomes, outcome_seeds},
          {"history_base", fuzz_history_base, history_base_seeds}};
}

}  // namespace paxledger::fuzz
