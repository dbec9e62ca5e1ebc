#include "core/kv/changes/change_page.hpp"

#include <utility>

namespace paxledger::kv {
namespace {

constexpr unsigned kIsDeleted = 1;
constexpr unsigned kIsExpired = 2;
constexpr unsigned kHasPrevious = 4;
constexpr unsigned kHasOrder = 8;

}  // namespace

void append_change(std::string& out, const WatchedChange& change) {
  out +=
      static_cast<char>((change.deleted ? kIsDeleted : 0) | (change.expired ? kIsExpired : 0) |
                        (change.previous ? kHasPrevious : 0) | (change.order != 0 ? kHasOrder : 0));
  if (change.order != 0) append_le(out, change.order);
  append_entry(out, change.entry);
  if (change.previous) append_entry(out, *change.previous);
}

Result<std::vector<WatchedChange>> decode_changes(std::string_view changes) {
  std::vector<WatchedChange> decoded;
  ByteReader in(changes);
  while (!in.empty()) {
    const unsigned flags = in.number<std::uint8_t>();
    const auto order = (flags & kHasOrder) != 0 ? in.number<std::uint16_t>() : std::uint16_t{0};
    WatchedChange& change = decoded.emplace_back(WatchedChange{
        read_entry(in), (flags & kIsDeleted) != 0, (flags & kIsExpired) != 0, {}, order});
    if ((flags & kHasPrevious) != 0) change.previous = read_entry(in);
  }
  if (in.failed()) return Error{ErrorCode::bad_request, "the node gave malformed changes"};
  return decoded;
}

bool ChangePageWriter::add(const WatchedChange& change) {
  const std::size_t size = (change.order == 0 ? 1 : 3) + change.entry.encoded_size() +
                           (change.previous ? change.previous->encoded_size() : 0);
  if (!empty() && bytes_.size() + size > bytes_goal_) {
    end_before(change.entry.revision, change.entry.key);
    return false;
  }
  if (std::exchange(revision_, change.entry.revision) != change.entry.revision) {
    revision_at_ = bytes_.size();
  }
  append_change(bytes_, change);
  return true;
}

void ChangePageWriter::end_before(Revision revision, std::string_view key) {
  const bool is_within = revision == revision_;
  if (is_within && revision_at_ > 0) bytes_.resize(revision_at_);
  next_ = {revision, std::string(is_within && revision_at_ == 0 ? key : "")};
}

ChangePage ChangePageWriter::finish(Revision through) {
  return {SharedBytes(std::move(bytes_)), next_.value_or(PastPlace{through.next(), {}})};
}

}  // namespace paxledger::kv
