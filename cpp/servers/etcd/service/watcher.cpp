#include "servers/etcd/service/watcher.hpp"

#include <algorithm>

#include "servers/etcd/service/keys.hpp"

namespace paxledger::etcd {
namespace {

// What an unsent event takes beside its bytes, in a vector that may be half empty and in a
// response.
constexpr std::size_t kUnsentBytes = 256;

bool is_filtered(const WatchCreateRequest& request, WatchCreateRequest::FilterType filter) {
  return std::ranges::find(request.filters, filter) != request.filters.end();
}

}  // namespace

Watcher::Watcher(const Home& home, std::int64_t id, const WatchCreateRequest& request,
                 kv::KeyRange range, const Present& present)
    : home_(&home),
      id_(id),
      range_(std::move(range)),
      start_(revision_of(request.start_revision)),
      compacted_(present.compacted),
      wants_puts_(!is_filtered(request, WatchCreateRequest::FilterType::noput)),
      wants_deletes_(!is_filtered(request, WatchCreateRequest::FilterType::nodelete)),
      prev_kv_(request.prev_kv),
      fragments_(request.fragment),
      notifies_(request.progress_notify),
      next_{start_ == Revision(0) ? present.revision.next() : start_, {}},
      share_(home.backend.memory(), home.call) {}

Watcher::~Watcher() {
  if (handle_) home_->feed.leave(*handle_);
}

bool Watcher::try_to_follow(Revision known) {
  const std::optional<kv::PastPlace>& place = home_->feed.place();
  const kv::PastPlace earliest = place.value_or(kv::PastPlace{known.next(), {}});
  if (has_overflowed_ || next_ < earliest || !next_.key.empty()) return false;
  handle_ = home_->feed.join(*this, range_, earliest);
  check_invariants();
  return true;
}

void Watcher::fall_behind() {
  if (next_ < *home_->feed.place()) next_ = *home_->feed.place();
  home_->feed.leave(*std::exchange(handle_, std::nullopt));
  home_->on_behind(id_);
}

void Watcher::take(Feed::Changes changes, const kv::PastPlace& next) {
  if (!home_->call.has_room()) return fall_behind();
  take_own(changes, next);
  if (has_overflowed_) fall_behind();
  check_invariants();
}

void Watcher::check_invariants() const {
  invariant(!is_following() || home_->feed.place().has_value(),
            "a watch follows a feed that polls");
  invariant(!has_overflowed_ || (!is_following() && unsent_.empty()),
            "a watch that has overflowed collects no events");
}

void Watcher::take_own(Feed::Changes changes, const kv::PastPlace& next) {
  if (!(next_ < next)) return;
  const bool is_whole = next.key.empty();
  for (const Change* const change : changes) {
    if (is_before(*change, next_) || !(change->deleted ? wants_deletes_ : wants_puts_)) continue;
    const EncodedEvent& event = change->event(prev_kv_ && change->entry.revision > compacted_);
    if (!is_whole && !share_.grow(kUnsentBytes + event.bytes().size())) {
      has_overflowed_ = true;
      unsent_.clear();
      unsent_.shrink_to_fit();
      return share_.shrink_to(0);
    }
    unsent_.push_back({{change->entry.revision, change->order}, event});
  }
  next_ = next;
  if (is_whole && !unsent_.empty()) send(Revision(next.revision.value() - 1));
}

void Watcher::send(Revision through) {
  auto events = std::exchange(unsent_, {});
  share_.shrink_to(0);
  is_silent_ = false;
  if (!std::ranges::is_sorted(events, {}, &Unsent::position))
    std::ranges::stable_sort(events, {}, &Unsent::position);

  Response message = WatchResponse{home_->backend.header(through), id_};
  auto& response = std::get<WatchResponse>(message);
  response.events.reserve(events.size());
  std::size_t bytes = 0;
  for (auto& [position, event] : events) {
    const std::size_t size = fragments_ ? event.bytes().size() + 8 : 0;
    if (!response.events.empty() && bytes + size > home_->fragment_bytes) {
      response.fragment = true;
      home_->call.send(message);
      response.events.clear();
      bytes = 0;
    }
    bytes += size;
    response.events.push_back(std::move(event));
  }
  response.fragment = false;
  home_->call.send(message);
}

std::optional<Revision> Watcher::progress() const {
  if (!handle_) return std::nullopt;
  const kv::PastPlace& place = *home_->feed.place();
  const Revision through(place.revision.value() - 1);
  if (place < next_ || through < start_) return std::nullopt;
  return through;
}

}  // namespace paxledger::etcd
