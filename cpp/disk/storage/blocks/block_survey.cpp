#include "disk/storage/blocks/block_survey.hpp"

#include <ranges>

#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/compressed_file.hpp"

namespace paxledger::storage {
namespace {

class Survey {
 public:
  Survey(const OpenBlockFile& source, const std::string& path, const SurveyPlan& plan)
      : source_(source),
        path_(path),
        plan_(plan),
        reader_(*source.file, path, source.size),
        file_{.first = plan.heights.first,
              .frames = FrameIndex(plan.stride),
              .compressed_bytes = source.compressed_bytes},
        next_(plan.heights.first) {}

  Result<BlockFile> run() {
    RETURN_IF_ERROR(read_header());
    while (next_ <= plan_.heights.last && reader_.offset() < reader_.end()) {
      RETURN_IF_ERROR(read_frame());
    }
    check_end();
    if (file_.damage && !source_.bad_sector().empty()) {
      file_.damage->has_bad_sector = true;
      file_.damage->text += "; " + source_.bad_sector();
    }
    return std::move(file_);
  }

 private:
  FileDamage& note(std::uint64_t offset, const std::string& text) {
    if (!file_.damage) {
      file_.damage = {.text = path_ + " at offset " + std::to_string(offset) + ", height " +
                              std::to_string(next_.value()) + ": " + text};
    }
    return *file_.damage;
  }

  void note_flaw(std::uint64_t offset, const std::string& text) {
    note(offset, text).is_flawed = true;
  }

  // Passes over the blocks below `height`.
  void leave_gap(Height height) {
    previous_.reset();
    if (height == next_) return;
    std::vector<HeightRange>& gaps = file_.damage->gaps;
    if (gaps.empty() || gaps.back().last.next() != next_) gaps.push_back({next_, next_});
    gaps.back().last = height_below(height);
    next_ = height;
  }

  Result<void> find_frame_above(Height above) {
    const Height reach = file_.first.plus(UINT32_MAX / kFrameBytesMin);
    const Height through = std::min(plan_.heights.last, reach);
    ASSIGN_OR_RETURN(found, reader_.skip_to_header(reader_.offset(), above, through));
    if (found) leave_gap(*found);
    return {};
  }

  Result<void> read_header() {
    const auto header = reader_.read_header();
    if (!header) {
      const Error& error = header.error();
      if (error.code != ErrorCode::damaged) return Error{error.code, path_ + ": " + error.message};
      note_flaw(0, error.message);
      return find_frame_above(height_below(next_));
    }
    if (header->cluster != plan_.cluster || header->first != next_) {
      note_flaw(0, "the file's header names another cluster or height");
      file_.damage->untrusted_through = plan_.heights.last;
    }
    previous_ = header->previous;
    file_.end = reader_.offset();
    return {};
  }

  Result<void> read_frame() {
    const std::uint64_t offset = reader_.offset();
    ASSIGN_OR_RETURN(step, reader_.next(next_));
    if (step.kind != FrameReader::Step::Kind::frame) {
      note_flaw(offset, step.text);
      ASSIGN_OR_RETURN(has_header, reader_.skip(next_));
      if (!has_header) return find_frame_above(next_);
      leave_gap(next_.next());
    } else if (check_block(step.block, offset)) {
      file_.frames.add_as(next_.value() - file_.first.value(), offset);
      file_.end = reader_.offset();
      next_ = next_.next();
    } else {
      leave_gap(next_.next());
    }
    return {};
  }

  // Returns whether the bytes are a block of the next height.
  bool check_block(std::string_view bytes, std::uint64_t offset) {
    if (!plan_.is_thorough && next_ < plan_.heights.last) {
      previous_.reset();
      return true;
    }
    const auto block = ledger::decode_block(SharedBytes::copy_of(bytes));
    if (!block || block->header.height != next_) {
      const std::string what = block ? "the block names another height" : block.error().message;
      note_flaw(offset, what + "; its checksum is right, so it was tampered with");
      return false;
    }
    if (previous_ && block->header.previous != *previous_) distrust(offset);
    previous_ = block->hash;
    return true;
  }

  // The chain is trusted from its newest block downwards, so the older side of a break is wrong.
  void distrust(std::uint64_t offset) {
    note_flaw(offset,
              "the chain does not link to the block before; the checksums are right, so the file "
              "was tampered with, or is of another history");
    Height& through = file_.damage->untrusted_through;
    through = std::max(through, height_below(next_));
  }

  void check_end() {
    const HeightRange missing{next_, plan_.heights.last};
    if (!missing.empty()) {
      note(file_.end, "the blocks " + missing.text() + " are missing");
      leave_gap(missing.last.next());
    } else if (plan_.hash && previous_ && *previous_ != *plan_.hash) {
      distrust(file_.end);
    } else if (plan_.is_closed && reader_.offset() < reader_.end()) {
      note_flaw(reader_.offset(), "the file goes on after its last block");
    }
  }

  const OpenBlockFile& source_;
  const std::string& path_;
  const SurveyPlan& plan_;
  FrameReader reader_;
  BlockFile file_;
  Height next_;
  std::optional<Digest> previous_;  // the hash of the block before next_
};

}  // namespace

HeightRange BlockFile::last_run_in(HeightRange range) const {
  range = range.within({first, height_below(first.plus(frames.count()))});
  if (!damage) return range;
  for (const HeightRange& gap : damage->gaps | std::views::reverse) {
    if (gap.last < range.last) return range.from(gap.last.next());
    if (gap.contains(range.last)) range.last = height_below(gap.first);
  }
  return range;
}

HeightRange BlockFile::run_from(Height height) const {
  if (height < first) return {};
  const HeightRange rest{height, height_below(first.plus(frames.count()))};
  if (!damage) return rest;
  for (const HeightRange& gap : damage->gaps) {
    if (gap.last >= height) return {height, height_below(gap.first)};
  }
  return rest;
}

Result<BlockFile> survey_block_file(Disk& disk, const std::string& path, SurveyPlan plan) {
  const auto source = salvage_block_file(disk, path);
  if (!source) {
    const Error& error = source.error();
    if (!is_damage(error)) return error;
    return BlockFile{.first = plan.heights.first,
                     .damage = FileDamage{.text = error.message,
                                          .gaps = {plan.heights},
                                          .is_flawed = true,
                                          .has_bad_sector = error.reason == Reason::bad_sector}};
  }
  ASSIGN_OR_RETURN(file, Survey(*source, path, plan).run());
  if (plan.is_thorough || !file.damage || !file.damage->is_flawed) return file;
  plan.is_thorough = true;
  return Survey(*source, path, plan).run();
}

}  // namespace paxledger::storage
