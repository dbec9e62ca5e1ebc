#include "disk/upkeep/chores/file_checks.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/topics/keys.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/disk/height_files.hpp"

namespace paxledger::upkeep {

FileChecks::FileChecks(Context& context, Throttle pace, bool is_thorough)
    : context_(context), pace_(std::move(pace)), is_thorough_(is_thorough) {
  report_.height = context.blocks.height();
  report_.first = report_.height.next();
  const auto hash = context.blocks.trusted_hash(report_.height);
  if (hash && *hash) report_.hash = **hash;
}

void FileChecks::add_problem(const std::string& file, const std::string& text) {
  context_.error("found damage in " + file + ": " + text);
  report_.problems.push_back({file, 0, Height(0), text});
  context_.notify();
}

// --- blocks --------------------------------------------------------------------------------------

Task<> FileChecks::begin_message_audit() {
  if (!is_thorough_ || context_.directory.identity().version < kv::kRunsVersion) co_return {};
  CO_ASSIGN_OR_RETURN(state, co_await context_.copy_state());
  const storage::BlockPlace place = context_.blocks.place();
  const auto begin = [&] {
    audit_.emplace(context_.disk, place, state.tree);
    return Result<void>();
  };
  co_return co_await context_.run(Lane::scrub, begin);
}

std::optional<storage::BlockStore::Extent> FileChecks::extent_of(Height height) const {
  const Extent all = context_.blocks.extent();
  const auto next = std::ranges::upper_bound(all.files, height, {}, &Extent::FileExtent::first);
  if (next == all.files.begin()) return std::nullopt;
  const Extent::FileExtent file = *std::prev(next);
  return Extent{.files = {file},
                .height = next == all.files.end() ? all.height : height_below(next->first),
                .bytes = file.bytes,
                .first = file.first};
}

std::optional<storage::BlockStore::Defect> FileChecks::defect_of(const Extent& file) const {
  for (const storage::BlockStore::Defect& defect : context_.blocks.defects()) {
    if (defect.heights.overlaps({file.first, file.height})) return defect;
  }
  return std::nullopt;
}

Task<storage::VerifyReport> FileChecks::verify_file(const Extent& file) {
  const storage::BlockPlace place = context_.blocks.place();
  const auto path_of = [&place](Height first) {
    return place.directory + "/" + storage::block_file_name(first);
  };
  const bool is_newest = file.height == context_.blocks.height();
  std::optional<Digest> expected;
  if (is_newest) expected = *context_.blocks.trusted_hash(file.height);

  const auto verify = [&] {
    if (!is_newest)
      expected = storage::read_previous_hash(context_.disk, path_of(file.height.next()));
    std::uint64_t paced = 0;
    const auto progress = [&](std::uint64_t done, std::uint64_t /*total*/) {
      (void)pace_(done - std::min(done, paced));
      paced = done;
    };
    const auto inspect = [this](const ledger::Block& block) {
      return audit_ ? audit_->check(block) : Result<void>();
    };
    return storage::verify_blocks(context_.disk, place, file, progress, inspect);
  };
  CO_ASSIGN_OR_RETURN(report, co_await context_.run(Lane::scrub, verify));
  if (report.intact() && expected && report.hash != *expected) {
    report.problems.push_back({path_of(file.first), file.bytes, report.height,
                               is_newest ? "the newest block is not the one that this node applied"
                                         : "the next file continues from another block"});
  }
  co_return report;
}

Task<Height> FileChecks::check_block_file(Height height) {
  // Pruning or a repair may replace the file while the job reads it. So only the store's own
  // inspection decides, and a file that it finds whole is read again.
  for (int attempt = 1;; ++attempt) {
    const auto file = extent_of(height);
    if (!file) co_return Height(0);
    CO_ASSIGN_OR_RETURN(part, co_await verify_file(*file));
    if (!part.intact() || defect_of(*file)) {
      CO_RETURN_IF_ERROR(context_.blocks.inspect(height));
      context_.notify();
    }
    const auto defect = defect_of(*file);
    if (!defect && !part.intact() && attempt < 3) continue;

    if (defect && !defect->damage.is_flawed && defect->heights.last < context_.first_to_keep()) {
      part.problems.clear();
      part.notes.push_back("the blocks " + defect->heights.text() +
                           " were not copied, because they are about to be pruned");
    } else if (defect && !defect->damage.is_flawed && context_.has_missed(defect->heights)) {
      part.problems.clear();  // The scrubber adds the hole, as a problem if the copy is stuck.
    } else if (defect && part.intact()) {
      part.problems.push_back({context_.paths.blocks(), 0, file->first, defect->damage.text});
    }
    add(std::move(part));
    co_return file->first;
  }
}

// The files come from the newest to the oldest, and the report lists the oldest problem first.
void FileChecks::add(storage::VerifyReport part) {
  report_.first = part.first;
  report_.files += part.files;
  report_.blocks += part.blocks;
  report_.bytes += part.bytes;
  report_.notes.insert(report_.notes.begin(), part.notes.begin(), part.notes.end());
  std::vector<storage::Problem>& problems = report_.problems;
  problems.insert(problems.begin(), part.problems.begin(), part.problems.end());
  if (problems.size() <= storage::kProblemsMax) return;
  problems.resize(storage::kProblemsMax);
  problems.back().text += "; there are more problems";
}

// --- the history ---------------------------------------------------------------------------------

Result<history::Span> FileChecks::read_segment(Height first) const {
  const std::string& directory = context_.history.directory();
  if (is_thorough_) {
    ASSIGN_OR_RETURN(table, history::Segment::check(context_.disk, directory, first));
    return table.span();
  }
  ASSIGN_OR_RETURN(stored, history::Segment::read_stored(context_.disk, directory, first));
  return stored.span;
}

// Returns the number of bytes that it has read. It runs in the thread of the Upkeep, as the writing
// of a segment does.
Result<std::uint64_t> FileChecks::check_segment(std::size_t part) {
  using State = history::SegmentHeader::State;
  history::Store& history = context_.history;
  const bool is_table = part + 1 == history.part_count();
  const bool has_file =
      is_table ? history.is_table_saved() : history.header(part).state != State::missing;
  if (!has_file) return std::uint64_t{0};

  const Height first = history.span(part).first;
  const std::string path = history::segment_path(history.directory(), first);
  const auto span = read_segment(first);
  if (!span && span.error().code != ErrorCode::damaged) return span.error();
  if (!span) add_problem(path, span.error().message);
  if (is_table) {
    // The table is in memory. On a full disk the next snapshot writes it.
    if (!span && history.save_again()) ++context_.status.counters.files_repaired;
    return std::uint64_t{0};
  }

  const std::uint64_t bytes = history.header(part).directory_at;
  const bool has_its_blocks = span && span->last == history.span(part).last;
  if (span && !has_its_blocks) add_problem(path, "the file has other blocks than before");
  history.mark(part, has_its_blocks ? State::whole : State::damaged);
  if (has_its_blocks && context_.drop_if_of_other_chain(part)) {
    add_problem(path, "the index is of another chain");
  }
  return bytes;
}

Task<> FileChecks::check_index(HeightRange firsts) {
  while (!firsts.empty()) {
    const std::size_t part = context_.history.part_at(firsts.last);
    const Height first = context_.history.span(part).first;
    if (!firsts.contains(first)) break;
    CO_ASSIGN_OR_RETURN(bytes, check_segment(part));
    const auto pause = [&] { return pace_(bytes); };
    CO_RETURN_IF_ERROR(co_await context_.run(Lane::scrub, pause));
    firsts.last = height_below(first);
  }
  co_return {};
}

Task<> FileChecks::check_base() {
  history::Store& history = context_.history;
  const Height height = history.base_height();
  if (height == Height(0)) co_return {};
  const std::string directory = history.directory();
  const std::string path = history::base_path(directory, height);
  const auto read_all = [&]() -> Result<void> {
    ASSIGN_OR_RETURN(file, storage::open_expected(context_.disk, path));
    file->drop_cache();
    ASSIGN_OR_RETURN(base, history::Base::open(context_.disk, directory, height));
    for (std::size_t index = 0; index < base.page_count(); ++index) {
      ASSIGN_OR_RETURN(page, base.page(index));
      RETURN_IF_ERROR(pace_(page.size()));
    }
    return {};
  };
  const auto read = co_await context_.run(Lane::scrub, read_all);
  if (read || history.base_height() != height) co_return {};
  if (!storage::is_damage(read.error())) co_return read;
  add_problem(path, read.error().message);
  history.mark_base_damaged();
  co_return {};
}

// --- snapshots and the identity ------------------------------------------------------------------

Task<> FileChecks::check_snapshots() {
  storage::SnapshotStore& snapshots = context_.snapshots;
  const std::set<Height> heights = snapshots.heights();
  const storage::Pace pace = [this] { return pace_(context_.options.snapshot_piece_bytes); };
  for (const Height height : heights) {
    const auto check = [&] { return snapshots.check(height, pace); };
    const auto checked = co_await context_.run(Lane::scrub, check);
    if (checked) continue;
    if (checked.error().code != ErrorCode::damaged) co_return checked;
    add_problem(snapshots.path_of(height), checked.error().message);
    ++context_.status.counters.snapshot_failures;
    context_.snapshot_wanted_above = snapshots.newest();
    if (height > snapshots.newest()) {
      context_.host.tell_replica(engine::SnapshotsChanged{snapshots.newest()});
    }
  }
  co_return {};
}

Result<void> FileChecks::check_identity() {
  const storage::Identity& identity = context_.directory.identity();
  const std::string path = context_.paths.identity();
  const auto read = [&]() -> Result<storage::Identity> {
    ASSIGN_OR_RETURN(file, storage::open_expected(context_.disk, path));
    file->drop_cache();
    ASSIGN_OR_RETURN(text, storage::read_file(context_.disk, path));
    return storage::decode_identity(text);
  };
  const auto stored = read();
  if (stored) return {};
  if (stored.error().code == ErrorCode::io && !storage::is_damage(stored.error()))
    return stored.error();
  add_problem(path, stored.error().message);
  if (context_.directory.raise_version(context_.disk, identity.version)) {
    ++context_.status.counters.files_repaired;
  }
  return {};
}

}  // namespace paxledger::upkeep
