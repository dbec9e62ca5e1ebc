#include "servers/mirror/recent_revisions.hpp"

#include <algorithm>
#include <vector>

#include "base/try.hpp"
#include "servers/mirror/entries.hpp"

namespace paxledger::mirror {
namespace {

// What an event takes in etcd's memory besides its key and its value.
constexpr std::uint64_t kEventOverheadBytes = 256;
// etcd's default limit of a request.
constexpr std::uint64_t kUsualRevisionBytesMax = 3 << 19;
constexpr Duration kStepSilenceMax = std::chrono::seconds(10);
constexpr Duration kLongSilenceMax = std::chrono::minutes(2);

Revision back_by(Revision revision, std::uint64_t count) {
  return Revision(revision.value() - std::min(count, revision.value()));
}

// Tells whether all revisions together fit into the budget. Some versions tell only the role root.
Result<bool> is_small(etcd::Client& etcd) {
  const auto status = etcd.status();
  if (!status && status.error().code != ErrorCode::unauthorized) return status.error();
  return status && status->db_size_in_use > 0 &&
         static_cast<std::uint64_t>(status->db_size_in_use) <= RecentRevisions::kBudgetBytes;
}

}  // namespace

// A watch from revision 1 would name it too, but loads everything if etcd has never compacted.
Result<Revision> find_oldest_revision(etcd::Client& etcd, Revision newest) {
  RETURN_IF_ERROR(etcd.check_kept(newest));
  Revision low(1);
  Revision high = newest;
  while (low < high) {
    const Revision middle = low.plus((high.value() - low.value()) / 2);
    const auto kept = etcd.check_kept(middle);
    if (!kept && kept.error().code != ErrorCode::pruned) return kept.error();
    if (kept) {
      high = middle;
    } else {
      low = middle.next();
    }
  }
  return high;
}

void RecentRevisions::raise_floor(Revision revision) {
  floor_ = std::clamp(revision, floor_, newest_);
  first_ = std::max(first_, floor_);
}

Result<void> RecentRevisions::survive_compaction(etcd::Client& etcd, const Error& error,
                                                 Revision wanted) {
  if (error.code != ErrorCode::pruned) return error;
  ASSIGN_OR_RETURN(oldest, find_oldest_revision(etcd, newest_));
  raise_floor(std::max(oldest, wanted.next()));
  return {};
}

Result<std::uint64_t> RecentRevisions::read_back_to(etcd::Client& etcd, Revision after,
                                                    Duration silence_max) {
  invariant(floor_ <= after && after < first_, "a step goes back, and stays above the floor");
  const Revision last = first_;
  ASSIGN_OR_RETURN(stream, etcd.watch(after.next(), false));
  Revision seen = after;
  std::uint64_t revision_bytes = 0;
  std::uint64_t largest_bytes = 1;
  for (bool is_done = false; !is_done;) {
    const auto batch = stream.next(etcd::deadline_after(silence_max));
    if (!batch) {
      RETURN_IF_ERROR(survive_compaction(etcd, batch.error(), seen));
      return largest_bytes;
    }
    if (!*batch) {
      // If the connection works, these revisions have no events, as in an etcd front.
      RETURN_IF_ERROR(etcd.revision());
      raise_floor(last);
      return largest_bytes;
    }
    for (const etcd::Event& event : (*batch)->events) {
      const kv::Entry entry = entry_of(event);
      if (entry.revision > seen.next()) raise_floor(std::min(back_by(entry.revision, 1), last));
      if (entry.revision != seen) revision_bytes = 0;
      seen = entry.revision;
      if (seen > last) break;
      if (!check_fits(entry)) raise_floor(seen);
      const std::uint64_t bytes = entry.key.size() + entry.value.size() + kEventOverheadBytes;
      loaded_bytes_ += bytes;
      revision_bytes += bytes;
      largest_bytes = std::max(largest_bytes, revision_bytes);
      RETURN_IF_ERROR(events_.add(entry));
    }
    is_done = seen > last || (seen == last && (*batch)->is_complete);
  }
  first_ = std::max(after, floor_);
  return largest_bytes;
}

// A step is so short that it stays within the budget if no revision is larger than in the last one.
Result<void> RecentRevisions::step_back(etcd::Client& etcd) {
  ASSIGN_OR_RETURN(fits_at_once, is_small(etcd));
  std::uint64_t count =
      kBudgetBytes / (fits_at_once ? kEventOverheadBytes : kUsualRevisionBytesMax);
  for (int step = 0; step < kStepsMax && first_ > floor_ && count > 0; ++step) {
    const Revision after = std::max(back_by(first_, count), floor_);
    ASSIGN_OR_RETURN(largest_bytes, read_back_to(etcd, after, kStepSilenceMax));
    const std::uint64_t left_bytes = kBudgetBytes - std::min(loaded_bytes_, kBudgetBytes);
    count = std::min(left_bytes / largest_bytes, kStepRevisionsMax);
  }
  return {};
}

Result<void> RecentRevisions::visit_events(const RevisionSorter::Visitor& visit) {
  return events_.visit([&](const kv::Entry& entry) {
    return entry.revision > first_ ? visit(entry) : Result<void>();
  });
}

// Raises the floor if a replaced value does not fit, and must then be called again.
Result<void> RecentRevisions::read_replaced(etcd::Client& etcd) {
  const Revision state = first_;
  ChangedKeys keys;
  RETURN_IF_ERROR(visit_events([&keys](const kv::Entry& entry) {
    keys.try_emplace(std::string(entry.key), ChangedKey{entry.revision, entry.version != 1});
    return Result<void>();
  }));
  std::vector<std::string_view> wanted;
  for (const auto& [key, changed] : keys) {
    if (changed.existed) wanted.push_back(key);
  }
  replaced_.emplace(reserve_);
  RETURN_IF_ERROR(etcd.get_each(wanted, state, [&](const kv::Entry& entry) -> Result<void> {
    const auto changed = keys.find(entry.key);
    if (changed == keys.end() || entry.revision == Revision(0) || entry.revision > state) {
      return etcd::unreachable("etcd gives another key or revision than it was asked for");
    }
    if (!check_fits(entry)) raise_floor(changed->second.first_change);
    changed->second.memory_bytes = memory_in_node(entry);
    return replaced_->add(entry);
  }));
  // The check also proves that no watch began at a compacted revision, where old versions of etcd
  // lose deletes.
  RETURN_IF_ERROR(etcd.check_kept(state));
  return first_ == state ? measure_memory(keys) : Result<void>();
}

Result<void> RecentRevisions::measure_memory(ChangedKeys& keys) {
  std::uint64_t bytes = 0;
  for (const auto& [key, changed] : keys) bytes += changed.memory_bytes;
  std::uint64_t peak_bytes = bytes;
  RETURN_IF_ERROR(visit_events([&](const kv::Entry& entry) {
    std::uint64_t& own_bytes = keys.find(entry.key)->second.memory_bytes;
    bytes -= std::exchange(own_bytes, memory_in_node(entry));
    bytes += own_bytes;
    peak_bytes = std::max(peak_bytes, bytes);
    return Result<void>();
  }));
  extra_memory_bytes_ = peak_bytes - bytes;
  return {};
}

Result<void> RecentRevisions::read(etcd::Client& etcd, const config::MirrorStart& since) {
  using Kind = config::MirrorStart::Kind;
  if (since.kind == Kind::now) return {};
  ASSIGN_OR_RETURN(oldest, find_oldest_revision(etcd, newest_));
  raise_floor(std::max(oldest, since.revision));
  if (since.kind == Kind::recent) RETURN_IF_ERROR(step_back(etcd));
  while (since.kind == Kind::revision && first_ > floor_) {
    RETURN_IF_ERROR(read_back_to(etcd, floor_, kLongSilenceMax));
  }

  while (first_ < newest_) {
    const Revision state = first_;
    const auto done = read_replaced(etcd);
    if (done && first_ == state) return {};
    if (!done) RETURN_IF_ERROR(survive_compaction(etcd, done.error(), state));
  }
  clear();
  return {};
}

void RecentRevisions::clear() {
  raise_floor(newest_);
  replaced_.reset();
  extra_memory_bytes_ = 0;
}

std::uint64_t RecentRevisions::disk_bytes() const {
  return replaced_ ? events_.bytes() + replaced_->bytes() : 0;
}

Result<void> RecentRevisions::visit_replaced(const RevisionSorter::Visitor& visit) {
  return replaced_ ? replaced_->visit(visit) : Result<void>();
}

Result<void> RecentRevisions::write(RevisionWriter& writer) {
  invariant(writer.sent() == first_, "recent revisions follow the state before them");
  RETURN_IF_ERROR(visit_events([&writer](const kv::Entry& entry) -> Result<void> {
    if (entry.revision != writer.newest()) RETURN_IF_ERROR(writer.complete(writer.newest()));
    invariant(entry.revision == writer.sent().next(), "no recent revision is missing");
    return writer.add(entry);
  }));
  invariant(writer.newest() == newest_, "the recent revisions reach the listed state");
  return writer.complete(newest_);
}

}  // namespace paxledger::mirror
