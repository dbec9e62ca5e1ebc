#include "operations/backup/files/history_range.hpp"

#include <ranges>
#include <unordered_map>
#include <utility>

#include "base/byte_reader.hpp"
#include "core/ledger/signed_note.hpp"
#include "operations/backup/files/backup_file.hpp"
#include "operations/backup/files/backup_rows.hpp"

namespace paxledger::backup {

std::optional<kv::Difference::Before> value_after(const kv::PastChange& change) {
  if (!change.value) return std::nullopt;
  return {{*change.value, change.created, change.revision, change.version, change.lease}};
}

kv::DiffQuery HistoryRange::question(Answer answer) const {
  return {.since = {.revision = since},
          .until = {.revision = until},
          .every_change = answer == Answer::changes};
}

std::string HistoryRange::signed_text(ClusterId cluster, Answer answer) const {
  const kv::DiffQuery query = question(answer);
  kv::AnswerDigest digest(query, since, until);
  if (answer == Answer::changes) {
    for (const Change& change : changes) digest.add({std::nullopt, change.row.last});
  } else {
    // Only the newest and the oldest change of a key matter.
    std::unordered_map<std::string_view, std::pair<const Change*, const Change*>> ends;
    for (const Change& change : changes) {
      auto& [newest, oldest] = ends[change.row.last.key.view()];
      if (newest == nullptr) newest = &change;
      oldest = &change;
    }
    BackupRows rows(query);
    for (const auto& [key, both] : ends) rows.add({both.second->row.before, both.first->row.last});
    for (const kv::Difference& row : rows.finish()) digest.add(row);
  }
  return ledger::answer_text(cluster, digest.digest());
}

Result<void> HistoryRange::check_notes(ClusterId cluster) const {
  const auto fits = [&](const std::string& note, Answer answer) {
    return note.empty() || ledger::text_of_note(note) == signed_text(cluster, answer);
  };
  if (fits(changes_note, Answer::changes) && fits(differences_note, Answer::differences)) return {};
  return invalid_backup("its changes after revision " + std::to_string(since.value()) +
                        " are not those that the nodes signed");
}

void HistoryRange::visit(const std::function<void(const kv::Difference&, bool)>& visitor) const {
  std::unordered_map<std::string_view, const kv::PastChange*> newest;
  for (const auto& [row, is_before_lost] : changes | std::views::reverse) {
    const kv::PastChange* const previous = std::exchange(newest[row.last.key.view()], &row.last);
    if (previous == nullptr) {
      visitor(row, is_before_lost);
    } else {
      visitor({value_after(*previous), row.last}, false);
    }
  }
}

void HistoryRange::forget_earlier_values() {
  differences_note.clear();
  for (auto& [row, is_before_lost] : changes) {
    row.before.reset();
    is_before_lost = row.last.version != 1;
  }
}

std::string HistoryRange::encode() const {
  std::string rows;
  for (const Change& change : changes) kv::append_row(rows, change.row);
  std::string bytes;
  append_le(bytes, since.value());
  append_le(bytes, until.value());
  append_le(bytes, began.microseconds());
  append_sized(bytes, changes_note);
  append_sized(bytes, differences_note);
  append_sized(bytes, rows);
  for (const Change& change : changes) {
    append_le(bytes, change.row.last.height.value());
    bytes += static_cast<char>(change.is_before_lost);
  }
  return bytes;
}

Result<HistoryRange> HistoryRange::decode(const SharedBytes& bytes) {
  ByteReader in(bytes.view());
  HistoryRange range{in.id<Revision>(), in.id<Revision>(), Timestamp(in.number<std::uint64_t>())};
  range.changes_note = in.sized();
  range.differences_note = in.sized();
  auto rows = kv::decode_rows(SharedBytes::copy_of(in.sized()));
  if (!rows) return invalid_backup(rows.error().message);
  Revision newer = range.until;
  for (kv::Difference& row : *rows) {
    if (row.last.revision > newer || row.last.revision <= range.since) in.fail();
    newer = row.last.revision;
    row.last.height = in.id<Height>();
    const bool is_before_lost = in.number<std::uint8_t>() != 0;
    if (is_before_lost && !range.differences_note.empty()) in.fail();
    // A row that an answer keeps must not hold the memory of the whole range.
    row.last.key = SharedBytes::copy_of(row.last.key.view());
    if (row.last.value) row.last.value = SharedBytes::copy_of(row.last.value->view());
    if (row.before) row.before->value = SharedBytes::copy_of(row.before->value.view());
    range.changes.push_back({std::move(row), is_before_lost});
  }
  if (in.failed() || !in.empty() || range.since >= range.until) {
    return invalid_backup("a record of its earlier changes is malformed");
  }
  return range;
}

void KeptTime::pass(const HistoryRange& range, Timestamp time) {
  found_ = revision(range.since);
  reached_ = range.until;
  const bool has_begun =
      range.since == Revision(0) || (range.began != Timestamp(0) && range.began <= time);
  if (!found_ && has_begun) {
    found_ = range.since;
    is_followed_ = false;
  }
  for (const HistoryRange::Change& change : range.changes | std::views::reverse) {
    is_followed_ = change.row.last.time > time;
    if (!is_followed_) found_ = change.row.last.revision;
  }
}

std::optional<Revision> KeptTime::revision(Revision end) const {
  return is_followed_ || reached_ == end ? found_ : std::nullopt;
}

}  // namespace paxledger::backup
