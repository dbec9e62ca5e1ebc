#include "core/kv/changes/tally.hpp"

#include <algorithm>
#include <utility>

#include "base/byte_reader.hpp"

namespace paxledger::kv {
namespace {

void keep_common_start(std::string& prefix, std::string_view other) {
  prefix.erase(std::ranges::mismatch(prefix, other).in1, prefix.end());
}

// Returns where `count` more folders end, or as many as the key has. A leading slash ends none.
std::size_t skip_folders(std::string_view key, std::size_t end, std::size_t count) {
  for (; count > 0; --count) {
    const std::size_t slash = key.find('/', std::max<std::size_t>(end, 1));
    if (slash == std::string_view::npos) break;
    end = slash + 1;
  }
  return end;
}

void count_change(Tally& tally, const TallySheet::Change& change) {
  keep_common_start(tally.prefix, change.key);
  tally.since = std::min(tally.since, Revision(change.revision.value() - 1));
  tally.until = std::max(tally.until, change.revision);
  tally.from = std::min(tally.from, change.time);
  tally.to = std::max(tally.to, change.time);
  if (change.kind == ChangeKind::created) ++tally.created;
  if (change.kind == ChangeKind::changed) ++tally.changed;
  if (change.kind == ChangeKind::deleted) ++tally.deleted;
}

}  // namespace

void Tally::add(const Tally& other) {
  if (count() == 0) {
    *this = other;
    return;
  }
  keep_common_start(prefix, other.prefix);
  since = std::min(since, other.since);
  until = std::max(until, other.until);
  from = std::min(from, other.from);
  to = std::max(to, other.to);
  created += other.created;
  changed += other.changed;
  deleted += other.deleted;
}

std::string_view Grouping::group_of(std::string_view key) const {
  constexpr std::string_view kRegistry = "/registry/";
  std::size_t end = skip_folders(key, prefix_size, std::max<std::size_t>(depth, 1));
  if (depth == 0 && key.starts_with(kRegistry)) end = std::max(end, key.rfind('/') + 1);
  return key.substr(0, end);
}

void TallySheet::add(std::size_t second, const Change& change) {
  if (!keeps(second)) return;
  std::string_view group = grouping_.group_of(change.key);
  auto row = rows_.find(std::tuple(second, group, change.user));
  if (row == rows_.end()) {
    make_room(second);
    if (!keeps(second)) return;
    if (bytes_ >= bytes_max_) group = {};
    row = rows_.try_emplace({second, std::string(group), std::string(change.user)}).first;
  }
  auto& [tally, bytes] = row->second;
  if (tally.count() == 0) {
    tally = {.prefix = std::string(change.key),
             .user = std::string(change.user),
             .since = change.revision,
             .from = change.time};
    constexpr std::size_t kFixedBytes = 64;
    bytes = kFixedBytes + change.key.size() + change.user.size();
    bytes_ += bytes;
  }
  count_change(tally, change);
}

// Gives up old seconds, which may include `second`, until there is room or only the newest is left.
void TallySheet::make_room(std::size_t second) {
  while (bytes_ >= bytes_max_ && keeps(second)) {
    const std::size_t oldest = std::max(second, std::get<0>(rows_.rbegin()->first));
    if (oldest == 0) return;
    seconds_end_ = oldest;
    while (!rows_.empty() && std::get<0>(rows_.rbegin()->first) == oldest) {
      bytes_ -= rows_.rbegin()->second.bytes;
      rows_.erase(std::prev(rows_.end()));
    }
  }
}

std::vector<Tally> TallySheet::finish() {
  std::vector<Tally> tallies;
  tallies.reserve(rows_.size());
  for (auto& [place, row] : rows_) tallies.push_back(std::move(row.tally));
  return tallies;
}

void append_tally(std::string& out, const Tally& tally) {
  append_sized(out, tally.prefix);
  append_sized(out, tally.user);
  for (const std::uint64_t number :
       {tally.since.value(), tally.until.value(), tally.from.microseconds(),
        tally.to.microseconds(), tally.created, tally.changed, tally.deleted}) {
    append_le(out, number);
  }
}

Result<std::vector<Tally>> decode_tallies(std::string_view bytes) {
  std::vector<Tally> tallies;
  ByteReader in(bytes);
  while (!in.empty()) {
    tallies.push_back({.prefix = std::string(in.sized()),
                       .user = std::string(in.sized()),
                       .since = in.id<Revision>(),
                       .until = in.id<Revision>(),
                       .from = Timestamp(in.number<std::uint64_t>()),
                       .to = Timestamp(in.number<std::uint64_t>()),
                       .created = in.number<std::uint64_t>(),
                       .changed = in.number<std::uint64_t>(),
                       .deleted = in.number<std::uint64_t>()});
  }
  if (in.failed()) return Error{ErrorCode::bad_request, "malformed tallies of changes"};
  return tallies;
}

}  // namespace paxledger::kv
