// MirrorRevision of core/kv/mirror/commands.hpp.
#include <algorithm>

#include "core/kv/commands/compaction.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/mirror/commands.hpp"
#include "core/kv/mirror/mirror_state.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {
namespace {

bool is_deletion(const Entry& entry) {
  return entry.version == 0;
}

void read_entries(std::string_view bytes, std::vector<Entry>& entries) {
  for (ByteReader in(bytes); !in.empty();) entries.push_back(read_entry(in));
}

std::vector<Entry> own_entries(const MirrorRevision& operation) {
  std::vector<Entry> entries;
  read_entries(operation.body.substr(MirrorRevision::kHeadBytes), entries);
  return entries;
}

// Keeps the last entry of each key, and sorts them. Those of a range delete are sorted already.
std::vector<Entry> last_by_key(std::vector<Entry> entries) {
  if (std::ranges::adjacent_find(entries, std::greater_equal(), &Entry::key) == entries.end()) {
    return entries;
  }
  std::ranges::reverse(entries);
  std::ranges::stable_sort(entries, {}, &Entry::key);
  entries.erase(std::ranges::unique(entries, {}, &Entry::key).begin(), entries.end());
  return entries;
}

// Watches report the changes of a transaction in etcd's order, unless it wrote a key twice.
std::vector<Entry> entries_of_only_part(const MirrorRevision& operation) {
  std::vector<Entry> entries = own_entries(operation);
  if (entries.size() == 1) return entries;
  std::vector<Entry> distinct = last_by_key(entries);
  return distinct.size() == entries.size() ? entries : distinct;
}

// Counts the first entries that delete neighbours in the tree, which one cut can remove.
std::size_t count_adjacent_deletions(const Tree& tree, std::span<const Entry> entries) {
  auto cursor = tree.seek(entries.front().key);
  std::size_t count = 0;
  while (count < entries.size() && is_deletion(entries[count]) &&
         cursor.next().value_or(Entry()).key == entries[count].key) {
    ++count;
  }
  return count;
}

void apply_entry(WriteTransaction& transaction, const Entry& entry) {
  if (is_deletion(entry)) {
    transaction.remove({entry.key});
  } else {
    transaction.put_as_it_is(entry);
  }
}

void apply_all_parts(WriteTransaction& transaction, const MirrorRevision& last) {
  const Tree parts = transaction.cut_state(kPartPrefix);
  std::vector<Entry> entries;
  for (auto cursor = parts.seek({}); const auto part = cursor.next();) {
    read_entries(part->value, entries);
  }
  read_entries(last.body.substr(MirrorRevision::kHeadBytes), entries);
  entries = last_by_key(std::move(entries));

  transaction.begin_computed();
  for (std::span<const Entry> rest = entries; !rest.empty();) {
    const std::size_t deletions = count_adjacent_deletions(transaction.tree(), rest);
    if (deletions > 1) {
      const KeyRange last_key = KeyRange::of_key(rest[deletions - 1].key);
      transaction.remove({rest.front().key, last_key.to});
    } else {
      apply_entry(transaction, rest.front());
    }
    rest = rest.subspan(std::max<std::size_t>(deletions, 1));
  }
}

// The entry of a waiting part has its revision in the place of a version.
bool is_next_part(const WriteTransaction& transaction, Revision revision, std::uint16_t part) {
  if (transaction.find(numbered_key(kPartPrefix, part))) return false;
  if (part == 0) return true;
  const auto previous = transaction.find(numbered_key(kPartPrefix, part - 1U));
  return previous && previous->version == revision.value();
}

// Opens a gap unless one is open, and closes it if the revision is whole.
void record_gap(WriteTransaction& transaction, bool is_whole) {
  MirrorState state = MirrorState::of(transaction.tree());
  Gaps& gaps = state.gaps;
  if (!gaps.has_open()) {
    gaps.open(transaction.began_at(), std::max(state.progress.current_at, gaps.all.back().ended));
  }
  if (is_whole) {
    const Revision revision = transaction.revision();
    gaps.close(revision, transaction.timestamp());
    if (gaps.all.back().is_first_copy()) {
      transaction.put_state(kOriginKey, Origin{revision, transaction.timestamp(), true}.encode());
    }
    // After a promotion, clients of etcd must not watch across the gap.
    std::string mark;
    append_le(mark, revision.value());
    transaction.put_state(kCompactionPrefix, mark);
  }
  transaction.put_state(kGapsKey, gaps.encode());
  transaction.set_mirroring(is_whole ? Mirroring::whole : Mirroring::within_gap);
}

}  // namespace

std::string MirrorRevision::Head::encode() const {
  std::string bytes;
  append_le(bytes, follower);
  append_le(bytes, after.value());
  append_le(bytes, part);
  bytes += static_cast<char>(stage);
  return bytes;
}

MirrorRevision::Head MirrorRevision::head() const {
  ByteReader in(body);
  return {in.number<std::uint64_t>(), in.id<Revision>(), in.number<std::uint16_t>(),
          static_cast<Stage>(in.number<std::uint8_t>())};
}

Result<void> MirrorRevision::check() const {
  ByteReader in(body);
  in.bytes(kHeadBytes);
  for (std::size_t count = 1; !in.empty(); ++count) {
    const Entry entry = read_entry(in);
    const bool is_change = is_deletion(entry)
                               ? entry == Entry{.key = entry.key, .revision = revision}
                               : entry.revision == revision && entry.is_plausible();
    const bool has_valid_key = entry.key.size() <= kKeyBytesMax && !is_system_key(entry.key);
    if (!is_change || !has_valid_key || count > kEntriesMax) in.fail();
  }
  const Head own = head();
  if (!in.failed() && own.after < revision && revision <= kRaisedRevisionMax &&
      own.part < kPartsMax && own.stage <= Stage::continued) {
    return {};
  }
  return Error{ErrorCode::bad_request, "command: expected the changes of a later revision"};
}

void MirrorRevision::accesses(const AccessVisitor& visit) const {
  for (ByteReader in(body.substr(kHeadBytes)); !in.empty();) {
    const Entry entry = read_entry(in);
    visit({.kind = is_deletion(entry) ? KeyAccess::Kind::remove : KeyAccess::Kind::put,
           .key = entry.key,
           .value = entry.value,
           .lease = entry.lease});
  }
}

std::string MirrorRevision::text(const TextContext& context) const {
  const Head own = head();
  std::string text = "mirror revision " + std::to_string(revision.value());
  if (own.part > 0 || own.stage == Stage::continued) {
    text += ", part " + std::to_string(own.part + 1);
  }
  const std::vector<Entry> entries = own_entries(*this);
  if (entries.size() != 1) return text + ": " + std::to_string(entries.size()) + " keys";
  const Entry& entry = entries.front();
  if (is_deletion(entry)) return text + ": delete " + context.show(entry.key);
  return text + ": put " + context.show(entry.key) + " \"" + context.show(entry.value) + "\"";
}

Fields MirrorRevision::fields() const {
  constexpr std::array kStageNames{"whole", "within_gap", "continued"};
  std::vector<Fields> keys;
  for (const Entry& entry : own_entries(*this)) {
    Fields& key = keys.emplace_back();
    key.emplace_back("key", entry.key);
    if (is_deletion(entry)) continue;
    key.emplace_back("value", entry.value);
    key.emplace_back("created", entry.created.value());
    key.emplace_back("version", entry.version);
    key.emplace_back("lease", entry.lease.value());
  }
  const Head own = head();
  return {{"revision", revision.value()},
          {"part", std::uint64_t{own.part}},
          {"stage", std::string(kStageNames.at(static_cast<std::size_t>(own.stage)))},
          {"keys", std::move(keys)}};
}

std::string MirrorRevision::note(const CommandResult& /*result*/, std::span<const Change> changes) {
  std::string puts;
  for (const Change& change : changes) {
    if (change.after.get() != nullptr) append_entry(puts, change.after->entry());
  }
  return Outcome::note_of_puts({}, puts);
}

std::vector<Entry> MirrorRevision::applied(const Outcome& outcome) const {
  if (head().part == 0) return entries_of_only_part(*this);
  std::vector<Entry> puts;
  read_entries(outcome.puts, puts);
  return puts;
}

CommandResult MirrorRevision::run(WriteTransaction& transaction) const {
  const Head own = head();
  const auto mark = transaction.find(kMirrorKey);
  if (!mark || MirrorMark::parse(mark->value).follower != own.follower ||
      own.after != transaction.revision() || !is_next_part(transaction, revision, own.part)) {
    return {ErrorCode::compare_failed, transaction.revision(), {}};
  }
  if (own.stage == Stage::continued) {
    transaction.put_state(numbered_key(kPartPrefix, own.part), body.substr(kHeadBytes),
                          revision.value());
    return {ErrorCode::ok, own.after, {}};
  }

  transaction.use_revision(revision);
  if (own.part > 0) {
    apply_all_parts(transaction, *this);
  } else {
    for (const Entry& entry : entries_of_only_part(*this)) {
      apply_entry(transaction, entry);
      transaction.end_step();
    }
  }
  const bool is_whole = own.stage == Stage::whole;
  const bool was_whole = transaction.mirroring() == Mirroring::whole;
  const bool skips = was_whole && revision != own.after.next();
  if (is_whole != was_whole || skips) record_gap(transaction, is_whole);
  return {ErrorCode::ok, revision, {}};
}

}  // namespace paxledger::kv
