#include "history/differ.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "kv/user.hpp"

namespace paxledger::history {
namespace {

constexpr std::uint32_t kRowsMax = 4096;

}  // namespace

Result<void> Differ::begin(Reader& reader) {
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

Result<std::optional<kv::DiffPage>> Differ::advance(Reader& reader) {
  RETURN_IF_ERROR(page_ ? Result<void>() : begin(reader));
  RETURN_IF_ERROR(reader.check_kept(page_->since));
  if (query_.limit > 0) {
    ASSIGN_OR_RETURN(is_page,
                     query_.every_change ? list_changes(reader) : list_differences(reader));
    if (!is_page) return std::optional<kv::DiffPage>();
  }
  if (query_.limit == 0) query_.from.reset();
  if (digest_ && query_.from) return std::optional<kv::DiffPage>();
  page_->next = query_.from;
  page_->body =
      digest_ ? SharedBytes::copy_of(digest_->digest().view()) : SharedBytes(std::move(rows_));
  return page_;
}

void Differ::add(kv::Difference row) {
  const kv::Author author = kv::Author::parse(row.last.user);
  if (const auto name = names_.find(std::string(author.user)); name != names_.end()) {
    row.last.user = kv::Author{author.client, name->second}.text();
  }
  digest_ ? digest_->add(row) : kv::append_row(rows_, row);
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
  window_->to = changed_.extract(std::prev(changed_.end())).key();
  last_noted_ = nullptr;
}

Result<bool> Differ::search(Reader& reader) {
  while (through_ < page_->until) {
    if (reader.is_spent()) return false;
    ASSIGN_OR_RETURN(own, query_.user ? reader.revisions_by(*query_.user, through_.next())
                                      : std::vector<Revision>());
    ASSIGN_OR_RETURN(
        swept, reader.sweep(*window_, through_, page_->until, [&](const KeyChange& change) {
          note(change, !query_.user || std::ranges::binary_search(own, change.revision));
        }));
    through_ = swept;
  }
  return true;
}

Result<bool> Differ::list_differences(Reader& reader) {
  std::vector<kv::KeyRange> parts = query_.range.visible_parts();
  for (kv::KeyRange& part : parts) {
    if (query_.from) part.from = std::max(part.from, query_.from->key);
  }
  std::erase_if(parts, [](const kv::KeyRange& part) { return part.is_empty(); });
  if (parts.empty()) return query_.from.reset(), true;
  if (!window_) {
    window_ = parts.front();
    through_ = page_->since;
  }
  if (auto is_done = search(reader); !is_done || !*is_done) return is_done;

  query_.from.reset();
  if (parts.size() > 1) query_.from = {{}, parts.back().from};
  if (window_->to != parts.front().to) query_.from = {{}, window_->to};
  for (auto& [key, changed] : changed_) {
    if (query_.limit == 0 || bytes_ >= Reader::kPageBytesMax || reader.is_full()) {
      query_.from = {{}, key};
      break;
    }
    changed.first.key = changed.last.key = key;
    const bool existed = changed.first.previous != Revision(0);
    if (!existed && changed.last.deleted) continue;
    auto last = reader.describe(changed.last);
    ASSIGN_OR_RETURN(before, last && existed ? reader.describe_previous(changed.first) : last);
    if (existed && before.value == last->value && before.lease == last->lease) continue;
    kv::Difference row{{}, std::move(*last)};
    if (existed) {
      row.before = {*before.value, before.created, before.revision, before.version, before.lease};
      bytes_ += row.before->value.size();
    }
    bytes_ += key.size() + row.last.value.value_or(SharedBytes()).size() + row.last.user.size();
    add(std::move(row));
  }
  window_.reset();
  changed_.clear();
  last_noted_ = nullptr;
  bytes_ = 0;
  return true;
}

}  // namespace paxledger::history
