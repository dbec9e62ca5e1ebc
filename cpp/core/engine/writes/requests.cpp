#include "core/engine/writes/requests.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/invariant.hpp"
#include "core/paxos/back_off.hpp"

namespace paxledger::engine {

std::uint64_t Requests::add(Origin origin, SharedBytes bytes, const kv::Command& command,
                            Instant expires) {
  const std::uint64_t id = next_id_++;
  const CommandKey key = command_key(command);
  bytes_ += bytes.size();
  if (free_.empty()) {
    free_.push_back(requests_.size());
    requests_.emplace_back();
  }
  const Place place = free_.back();
  free_.pop_back();
  requests_[place] = {id, origin, std::move(bytes), command.operation, key, expires};
  by_id_.insert(id, place);
  by_key_.insert({key, id}, place);
  by_expiry_.insert({expires, id}, place);
  return id;
}

Requests::Request& Requests::at(std::uint64_t id) {
  const Place* const place = by_id_.find(id);
  invariant(place != nullptr, "the request has not ended");
  return requests_[*place];
}

void Requests::enqueue(std::uint64_t id) {
  Request& request = at(id);
  if (request.stage != Stage::waiting && request.stage != Stage::forwarded) return;
  request.stage = Stage::queued;
  for_each_copy(request.key, [&](const Request& copy) {
    if (copy.stage != Stage::proposed) return;
    request.stage = Stage::proposed;
    request.slot = copy.slot;
  });
  if (request.stage == Stage::proposed) {
    request.was_proposed = true;
    return;
  }
  queue_.push_back(id);
  queued_bytes_ += request.command.size();
}

const Requests::Place* Requests::place_of_first() const {
  const Place* const place = by_id_.find(queue_.front());
  return place != nullptr && requests_[*place].stage == Stage::queued ? place : nullptr;
}

Requests::Cut Requests::cut_batch(std::size_t bytes_max, std::size_t count_max, Slot slot,
                                  const std::function<Verdict(const Request&)>& judge) {
  Cut cut;
  std::vector<SharedBytes>& batch = cut.commands;
  batch.reserve(std::min(queue_.size(), count_max));
  std::size_t bytes = 0;
  for (; !queue_.empty() && batch.size() < count_max; queue_.pop_front()) {
    const Place* const place = place_of_first();
    if (place == nullptr) continue;
    Request& request = requests_[*place];
    const SharedBytes& command = request.command;
    if (!batch.empty() && bytes + command.size() > bytes_max) break;
    const Verdict verdict = judge(request);
    if (verdict != Verdict::propose) {
      if (verdict == Verdict::wait) break;
      if (verdict == Verdict::refuse) cut.refused.push_back(remove(*place));
      if (verdict == Verdict::postpone) postpone(request);
      continue;
    }
    bytes += command.size();
    batch.push_back(command);
    for_each_copy(request.key, [&](Request& copy) {
      if (copy.stage == Stage::queued) {
        queued_bytes_ -= copy.command.size();
      } else if (copy.stage != Stage::postponed) {
        return;
      }
      copy.stage = Stage::proposed;
      copy.slot = slot;
      copy.was_proposed = true;
    });
  }
  return cut;
}

void Requests::postpone(Request& request) {
  request.stage = Stage::postponed;
  queued_bytes_ -= request.command.size();
  postponed_.push_back(request.id);
}

void Requests::resume() {
  for (; !postponed_.empty(); postponed_.pop_back()) {
    const Request* const request = find(postponed_.back());
    if (request == nullptr || request->stage != Stage::postponed) continue;
    at(request->id).stage = Stage::queued;
    queue_.push_front(request->id);
    queued_bytes_ += request->command.size();
  }
}

std::vector<Requests::Request> Requests::take_late(Instant until) {
  std::vector<Request> late;
  for (; !queue_.empty(); queue_.pop_front()) {
    const Place* const place = place_of_first();
    if (place == nullptr) continue;
    if (requests_[*place].expires > until) break;
    late.push_back(remove(*place));
  }
  return late;
}

void Requests::on_leadership_lost() {
  queue_.clear();
  postponed_.clear();
  queued_bytes_ = 0;
  expired_through_ = Slot(0);
  const auto all = by_id_;
  all.for_each([this](std::uint64_t, Place place) {
    requests_[place].stage = Stage::waiting;
    if (std::holds_alternative<RemoteOrigin>(requests_[place].origin)) remove(place);
  });
}

void Requests::on_leadership_won() {
  by_id_.for_each([this](std::uint64_t id, Place) { enqueue(id); });
}

void Requests::on_new_leader() {
  for (Request& request : requests_) {
    request.stage = Stage::waiting;
    request.checks = 0;
  }
}

std::vector<std::uint64_t> Requests::waiting(std::size_t bytes_max) const {
  std::vector<std::uint64_t> ids;
  std::size_t bytes = 0;
  by_id_.for_each([&](std::uint64_t id, Place place) {
    if (bytes > bytes_max || requests_[place].stage != Stage::waiting) return;
    bytes += requests_[place].command.size();
    if (bytes <= bytes_max || ids.empty()) ids.push_back(id);
  });
  return ids;
}

void Requests::mark_forwarded(std::uint64_t id, Instant now) {
  Request& request = at(id);
  request.stage = Stage::forwarded;
  request.sends += 1;
  request.copies += 1;
  request.forwarded_at = request.checked_at = now;
}

std::vector<std::uint64_t> Requests::take_due_checks(Duration interval, Instant cleared_before,
                                                     Instant now) {
  // An overloaded leader has thousands of requests that are late, and not lost.
  constexpr std::size_t kChecksMax = 256;
  std::vector<std::uint64_t> ids;
  by_id_.for_each([&](std::uint64_t id, Place place) {
    Request& request = requests_[place];
    if (ids.size() == kChecksMax || request.stage != Stage::forwarded) return;
    if (request.forwarded_at >= cleared_before) return;
    if (now - request.checked_at < paxos::back_off(interval, request.checks)) return;
    request.checks += 1;
    request.checked_at = now;
    ids.push_back(id);
  });
  return ids;
}

bool Requests::mark_missing(std::uint64_t id, std::uint32_t copy) {
  const Request* const request = find(id);
  if (request == nullptr || request->stage != Stage::forwarded || request->copies != copy) {
    return false;
  }
  at(id).stage = Stage::waiting;
  return true;
}

bool Requests::holds(CommandKey key, const Origin& origin) {
  bool is_held = false;
  for_each_copy(key, [&](const Request& copy) { is_held = is_held || copy.origin == origin; });
  return is_held;
}

void Requests::mark_refused(std::uint64_t id) {
  Request& request = at(id);
  // If it was sent once and refused, no copy can reach the log.
  if (request.sends == 1) request.sends = 0;
}

const Requests::Request* Requests::find(std::uint64_t id) const {
  const Place* const place = by_id_.find(id);
  return place == nullptr ? nullptr : &requests_[*place];
}

std::optional<Requests::Request> Requests::take(std::uint64_t id) {
  const Place* const place = by_id_.find(id);
  if (place == nullptr) return std::nullopt;
  return remove(*place);
}

std::optional<Requests::Request> Requests::take_copy(CommandKey key) {
  const auto* const oldest = by_key_.lower_bound({key, 0});
  if (oldest == nullptr || oldest->first.first != key) return std::nullopt;
  return remove(oldest->second);
}

std::vector<Requests::Request> Requests::take_expired(Instant now) {
  std::vector<Request> expired;
  while (next_expiry() <= now && !empty()) {
    expired.push_back(remove(by_expiry_.front().second));
    const Request& request = expired.back();
    if (request.stage == Stage::proposed)
      expired_through_ = std::max(expired_through_, request.slot);
  }
  return expired;
}

Requests::Request Requests::remove(Place place) {
  Request request = std::move(requests_[place]);
  free_.push_back(place);
  by_id_.erase(request.id);
  by_key_.erase({request.key, request.id});
  by_expiry_.erase({request.expires, request.id});
  bytes_ -= request.command.size();
  if (request.stage == Stage::queued) queued_bytes_ -= request.command.size();
  return request;
}

void Requests::describe(std::vector<QueuedItem>& items, std::size_t count_max) const {
  using Shown = QueuedItem::Stage;  // in the order of Stage
  constexpr std::array kShown{Shown::waiting, Shown::forwarded, Shown::queued, Shown::queued,
                              Shown::in_flight};
  by_id_.for_each([&](std::uint64_t, Place place) {
    if (items.size() >= count_max) return;
    const Request& request = requests_[place];
    QueuedItem item;
    item.stage = kShown.at(static_cast<std::size_t>(request.stage));
    if (request.stage == Stage::proposed) item.slot = request.slot;
    item.session = request.key.session;
    item.sequence = request.key.sequence;
    item.what = kv::name_of(request.operation);
    kv::for_each_access(request.operation, [&item](const kv::KeyAccess& access) {
      if (item.what.size() > 200) return;
      item.what +=
          " " + printable(access.key) + " (" + std::to_string(access.value.size()) + " bytes)";
    });
    items.push_back(std::move(item));
  });
}

void Requests::hash_into(StateHasher& hasher) const {
  // The limits are settings, the indexes follow from the requests, and slots matter only
  // near the limit for the data, which no exploration reaches. Nor does one check its Forwards.
  const auto& [limits, next_id, requests, free, by_id, by_key, by_expiry, queue, queued_bytes,
               postponed, bytes, expired_through] = *this;
  hasher.add(next_id, size(), queue, queued_bytes, bytes);
  by_id.for_each([&](std::uint64_t, Place place) {
    const auto& [id, origin, command, operation, key, expires, stage, slot, was_proposed, sends,
                 copies, checks, forwarded_at, checked_at] = requests_[place];
    hasher.add(id, command, key.session, key.sequence, expires, stage, was_proposed, sends);
    hasher.add(origin);
  });
}

}  // namespace paxledger::engine
