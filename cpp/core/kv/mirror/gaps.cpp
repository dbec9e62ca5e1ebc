#include "core/kv/mirror/gaps.hpp"

#include "base/byte_reader.hpp"

namespace paxledger::kv {

Error Gap::error() const {
  const std::string before = std::to_string(after.value());
  const std::string behind = std::to_string(until.value());
  std::string text;
  if (is_open()) {
    text = "the mirror has not finished copying the keys of etcd";
    if (!is_first_copy()) text += " after a gap. Its last whole state is revision " + before;
  } else if (is_first_copy()) {
    text = "that moment is before the mirror began, with revision " + behind + " at " +
           to_utc_text(ended);
  } else {
    text = "the mirror has a gap between the revisions " + before + " and " + behind +
           ", and knows no state within it; use one of these two";
  }
  return {ErrorCode::pruned, text, Reason::gap};
}

Gaps Gaps::parse(std::string_view value) {
  Gaps gaps;
  for (ByteReader in(value); !in.empty();) {
    gaps.all.push_back({in.id<Revision>(), in.id<Revision>(), Timestamp(in.number<std::uint64_t>()),
                        Timestamp(in.number<std::uint64_t>())});
  }
  return gaps;
}

Gaps Gaps::of(const Tree& tree) {
  return parse(tree.find(kGapsKey).value_or(Entry()).value);
}

std::string Gaps::encode() const {
  std::string value;
  for (const Gap& gap : all) {
    append_le(value, gap.after.value());
    append_le(value, gap.until.value());
    append_le(value, gap.began.microseconds());
    append_le(value, gap.ended.microseconds());
  }
  return value;
}

void Gaps::open(Revision after, Timestamp began) {
  invariant(!has_open(), "only one gap is open");
  if (all.size() == kCountMax) {
    all[0].until = all[1].until;
    all[0].ended = all[1].ended;
    all.erase(all.begin() + 1);
  }
  all.push_back({.after = after, .began = began});
}

void Gaps::close(Revision until, Timestamp ended) {
  invariant(has_open(), "only an open gap is closed");
  all.back().until = until;
  all.back().ended = ended;
}

// A moment is the earlier of its revision and its time. So both must be past the start of a gap,
// and one of them before its end.
std::optional<Gap> Gaps::find(const Moment& moment) const {
  const Revision revision = moment.revision.value_or(Gap::kOpen);
  const Timestamp time = moment.time.value_or(Timestamp(UINT64_MAX));
  for (const Gap& gap : all) {
    if (revision <= gap.after || time <= gap.began) continue;
    if (gap.is_open() || revision < gap.until || time < gap.ended) return gap;
  }
  return std::nullopt;
}

Result<void> Gaps::check(const Moment& moment) const {
  if (const auto gap = find(moment)) return gap->error();
  return {};
}

Result<void> Gaps::check_watch(Revision seen) const {
  if (all.empty() || seen >= all.back().until) return {};
  return all.back().error();
}

}  // namespace paxledger::kv
