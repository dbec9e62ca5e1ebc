#include "disk/upkeep/repair/hole_marks.hpp"

#include <algorithm>

#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/recovery/missed_blocks.hpp"

namespace paxledger::upkeep {
namespace {

constexpr std::string_view kHoleSuffix = ".hole";

}  // namespace

void HoleMarks::check_marked_files() {
  const auto heights = storage::list_heights(context_.disk, context_.paths.root, kHoleSuffix);
  if (!heights) return;
  marked_.insert(heights->begin(), heights->end());

  history::Store& history = context_.history;
  for (const Height height : marked_) {
    if (history::Base* const base = history.base(); base != nullptr && base->height() == height) {
      for (std::size_t page = 0; page < base->page_count(); ++page) (void)base->page(page);
    }
    if (height <= context_.blocks.height()) (void)context_.blocks.inspect(height);

    const std::size_t part = history.part_at(height);
    if (part + 1 == history.part_count()) continue;
    const auto table =
        history::Segment::check(context_.disk, history.directory(), history.span(part).first);
    if (!table && table.error().code == ErrorCode::damaged) {
      history.mark(part, history::SegmentHeader::State::damaged);
    }
  }
}

void HoleMarks::forget_missed_if_copied(const std::vector<Need>& needs) {
  const HeightRange missed = context_.missed;
  if (missed.empty() || context_.situation.is_catching_up) return;
  const auto is_open = [missed](const Need& need) {
    return need.part != Hole::Part::base && need.heights.overlaps(missed);
  };
  if (std::ranges::any_of(needs, is_open)) return;
  storage::forget_missed_blocks(context_.disk, context_.paths);
  context_.missed = {};
}

void HoleMarks::update(const std::vector<Need>& needs) {
  forget_missed_if_copied(needs);
  std::set<Height> wanted;
  for (const Need& need : needs) {
    if (need.cause == Need::Cause::damage && wanted.size() < Status::kHolesMax) {
      wanted.insert(need.heights.first);
    }
  }
  if (wanted == marked_) return;

  const auto path_of = [this](Height height) {
    return context_.paths.root + "/" + storage::height_name(height, kHoleSuffix);
  };
  for (const Height height : wanted) {
    if (!marked_.contains(height))
      (void)context_.disk.open(path_of(height), storage::Disk::Access::create);
  }
  for (const Height height : marked_) {
    if (!wanted.contains(height)) (void)context_.disk.remove(path_of(height));
  }
  (void)context_.disk.sync_directory(context_.paths.root);
  marked_ = std::move(wanted);
}

}  // namespace paxledger::upkeep
