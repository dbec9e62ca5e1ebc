#include "disk/history/differ.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "core/kv/user.hpp"

namespace paxledger::history {
namespace {

constexpr std::uint32_t kRowsMax = 4096;

}  // namespace

Result<void> Differ::begin(Reader& reader) {
  // The changes of one revision begin after the one before it. The error names what was asked for.
  if (query_.until.revision > newest_) RETURN_IF_ERROR(reader.revision_of(query_.until, newest_));
  ASSIGN_OR_RETURN(since, reader.revision_of(query_.since, newest_));
  ASSIGN_OR_RETURN(until, reader.revision_of(query_.until, newest_));
  if (since > until) {
    return Error{ErrorCode::bad_request,
                 "the first moment, revision " + std::to_string(since.value()) +
                     ", is after the second, revision " + std::to_string(until.value())};
  }
  page_ = {since, until};
  if (query_.signs) digest_.emplace(query_, since, until);
  for (const auto& [key, name] : names_) {
    const kv::Author asked = query_.user ? kv::Author::parse(*query_.user) : kv::Author();
    if (asked.user == name) query_.user = kv::Author{asked.client, key}.text();
  }
  return {};
}

void Differ::check_invariants() const {
  invariant(changed_.size() <= kRowsMax, "a search keeps the keys of one page");
  invariant(window_ || (changed_.empty() && last_noted_ == nullptr),
            "a page leaves nothing to the next");
}

Result<std::optional<kv::DiffPage>> Differ::advance(Reader& reader) {
  if (!page_) RETURN_IF_ERROR(begin(reader));
  if (query_.tally_depth && query_.limit > 0) return list_tallies(reader);
  RETURN_IF_ERROR(reader.check_kept(page_->since));
  // A client that seeks the start of the history asks for every change with a limit of 0. The
  // blocks before a gap that nothing will fill are no start, so they count as pruned here.
  if (query_.limit == 0 && query_.every_change) {
    RETURN_IF_ERROR(reader.check_unbroken(page_->since));
  }
  if (query_.limit > 0) {
    ASSIGN_OR_RETURN(is_page,
                     query_.every_change ? list_changes(reader) : list_differences(reader));
    check_invariants();
    if (!is_page) return std::optional<kv::DiffPage>();
  }
  if (query_.limit == 0) query_.from.reset();
  if (digest_ && query_.from) return std::optional<kv::DiffPage>();
  page_->next = query_.from;
  page_->body =
      digest_ ? SharedBytes::copy_of(digest_->digest().view()) : SharedBytes(std::move(rows_));
  return page_;
}

// As in a history, the pages that are kept come first, and only then the error `pruned`.
Result<std::optional<kv::DiffPage>> Differ::list_tallies(Reader& reader) {
  const Revision until = query_.from ? std::min(query_.from->revision, page_->until) : page_->until;
  if (until <= page_->since) return page_;
  kv::TallySheet sheet({query_.range.from.size(), *query_.tally_depth});
  ASSIGN_OR_RETURN(rest, reader.tally(query_.range, page_->since, until, sheet));
  for (kv::Tally& tally : sheet.finish()) {
    name_node(tally.user);
    kv::append_tally(rows_, tally);
  }
  if (rest > page_->since) page_->next = {rest, {}};
  page_->body = SharedBytes(std::move(rows_));
  return page_;
}

void Differ::name_node(std::string& user) const {
  const kv::Author author = kv::Author::parse(user);
  if (const auto name = names_.find(std::string(author.user)); name != names_.end()) {
    user = kv::Author{author.client, name->second}.text();
  }
}

void Differ::add(kv::Difference row) {
  name_node(row.last.user);
  if (digest_) {
    digest_->add(row);
  } else {
    kv::append_row(rows_, row);
  }
  --query_.limit;
}

Result<bool> Differ::list_changes(Reader& reader) {
  const auto count = static_cast<std::uint32_t>(std::min<std::uint64_t>(query_.limit, kRowsMax));
  ASSIGN_OR_RETURN(page,
                   reader.answer({.range = query_.range,
                                  .from = query_.from.value_or(kv::PastPlace{page_->until, {}}),
                                  .after = page_->since,
                                  .count_max = count},
                                 {page_->until, {}}));
  for (kv::PastChange& change : page.changes) add({{}, std::move(change)});
  query_.from = std::move(page.next);
  return true;
}

// `is_wanted` is false for a change by another user than the query names.
void Differ::note(const KeyChange& change, bool is_wanted) {
  // In a segment, the changes of a key follow each other.
  if (last_noted_ == nullptr || last_noted_->first != change.key) {
    auto place = changed_.lower_bound(change.key);
    if (place == changed_.end() || place->first != change.key) {
      if (!is_wanted) return;
      place = changed_.emplace_hint(place, change.key, Changed{change});
    }
    last_noted_ = &*place;
  }
  Changed& changed = last_noted_->second;
  if (is_wanted && changed.is_overtaken) changed.first = change;
  changed.last = change;
  changed.is_overtaken = !is_wanted;
  if (changed_.size() <= kRowsMax) return;
  // The page is full, so give up its highest key, and ignore all keys from there on.
  window_->to = changed_.extract(std::prev(changed_.end())).key();
  last_noted_ = nullptr;
}

Result<bool> Differ::search(Reader& reader) {
  while (through_ < page_->until) {
    if (reader.has_searched_enough()) return false;
    ASSIGN_OR_RETURN(own, query_.user ? reader.revisions_by(*query_.user, through_.next())
                                      : std::vector<Revision>());
    const auto note_change = [&](const KeyChange& change) {
      note(change, !query_.user || std::ranges::binary_search(own, change.revision));
    };
    ASSIGN_OR_RETURN(scanned_through,
                     reader.scan_part(*window_, through_, page_->until, note_change));
    through_ = scanned_through;
  }
  return true;
}

Result<void> Differ::add_difference(Reader& reader, const std::string& key, Changed changed) {
  changed.first.key = changed.last.key = key;  // The bytes that they pointed to are gone.
  const bool existed = changed.first.previous != Revision(0);
  if (!existed && changed.last.deleted) return {};
  ASSIGN_OR_RETURN(last, reader.describe(changed.last));
  kv::Difference row{{}, std::move(last)};
  if (existed) {
    ASSIGN_OR_RETURN(before, reader.describe_previous(changed.first));
    if (before.value == row.last.value && before.lease == row.last.lease) return {};
    row.before = {*before.value, before.created, before.revision, before.version, before.lease};
    bytes_ += row.before->value.size();
  }
  bytes_ += key.size() + row.last.value.value_or(SharedBytes()).size() + row.last.user.size();
  add(std::move(row));
  return {};
}

Result<bool> Differ::list_differences(Reader& reader) {
  // The system keys may split the range in two. A page stays within the first piece that is left.
  std::vector<kv::KeyRange> parts = query_.range.visible_parts();
  for (kv::KeyRange& part : parts) {
    if (query_.from) part.from = std::max(part.from, query_.from->key);
  }
  std::erase_if(parts, [](const kv::KeyRange& part) { return part.is_empty(); });
  if (parts.empty()) {
    query_.from.reset();
    return true;
  }
  if (!window_) {
    window_ = parts.front();
    through_ = page_->since;
  }
  ASSIGN_OR_RETURN(is_searched, search(reader));
  if (!is_searched) return false;

  // The next page begins at the earliest of: the next piece, the end of a window that has shrunk,
  // and the first key that does not fit.
  query_.from.reset();
  if (parts.size() > 1) query_.from = {{}, parts.back().from};
  if (window_->to != parts.front().to) query_.from = {{}, window_->to};
  for (const auto& [key, changed] : changed_) {
    if (query_.limit == 0 || bytes_ >= Reader::kPageBytesMax || reader.has_read_enough()) {
      query_.from = {{}, key};
      break;
    }
    RETURN_IF_ERROR(add_difference(reader, key, changed));
  }
  window_.reset();
  changed_.clear();
  last_noted_ = nullptr;
  bytes_ = 0;
  return true;
}

}  // namespace paxledger::history
