#include "engine/writes/requests.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace paxledger::engine {

std::uint64_t Requests::add(Origin origin, SharedBytes bytes, const kv::Command& command,
                            Instant expires) {
  const std::uint64_t id = next_id_++;
  const CommandKey key = command_key(command);
  bytes_ += bytes.size();
  by_key_.emplace(key, id);
  by_expiry_.emplace(expires, id);
  Request request{origin, std::move(bytes), command.operation, key, expires};
  requests_.emplace_hint(requests_.end(), id, std::move(request));
  return id;
}

void Requests::enqueue(std::uint64_t id) {
  Request& request = requests_.at(id);
  if (request.stage == Stage::queued || request.stage == Stage::proposed) return;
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

Requests::Cut Requests::cut_batch(std::size_t bytes_max, std::size_t count_max, Slot slot,
                                  const std::function<Verdict(const Request&)>& judge) {
  Cut cut;
  std::vector<SharedBytes>& batch = cut.commands;
  batch.reserve(std::min(queue_.size(), count_max));
  std::size_t bytes = 0;
  for (; !queue_.empty() && batch.size() < count_max; queue_.pop_front()) {
    const auto entry = requests_.find(queue_.front());
    if (entry == requests_.end() || entry->second.stage != Stage::queued) continue;
    const SharedBytes& command = entry->second.command;
    if (!batch.empty() && bytes + command.size() > bytes_max) break;
    const Verdict verdict = judge(entry->second);
    if (verdict == Verdict::wait) break;
    if (verdict == Verdict::refuse) {
      cut.refused.push_back(remove(entry));
      continue;
    }
    bytes += command.size();
    batch.push_back(command);
    for_each_copy(entry->second.key, [&](Request& copy) {
      if (copy.stage != Stage::queued) return;
      copy.stage = Stage::proposed;
      copy.slot = slot;
      copy.was_proposed = true;
      queued_bytes_ -= copy.command.size();
    });
  }
  return cut;
}

std::vector<Requests::Request> Requests::take_late(Instant until) {
  std::vector<Request> late;
  for (; !queue_.empty(); queue_.pop_front()) {
    const auto entry = requests_.find(queue_.front());
    if (entry == requests_.end() || entry->second.stage != Stage::queued) continue;
    if (entry->second.expires > until) break;
    late.push_back(remove(entry));
  }
  return late;
}

void Requests::on_leadership_lost() {
  queue_.clear();
  queued_bytes_ = 0;
  expired_through_ = Slot(0);
  for (auto next = requests_.begin(); next != requests_.end();) {
    const auto entry = next++;
    entry->second.stage = Stage::waiting;
    if (std::holds_alternative<RemoteOrigin>(entry->second.origin)) remove(entry);
  }
}

void Requests::on_leadership_won() {
  for (const auto& [id, request] : requests_) enqueue(id);
}

void Requests::on_new_leader() {
  for (auto& [id, request] : requests_) request.stage = Stage::waiting;
}

std::vector<std::uint64_t> Requests::waiting(std::size_t bytes_max) const {
  std::vector<std::uint64_t> ids;
  std::size_t bytes = 0;
  for (const auto& [id, request] : requests_) {
    if (request.stage != Stage::waiting) continue;
    bytes += request.command.size();
    if (bytes > bytes_max && !ids.empty()) break;
    ids.push_back(id);
  }
  return ids;
}

void Requests::mark_forwarded(std::uint64_t id) {
  Request& request = requests_.at(id);
  request.stage = Stage::forwarded;
  request.sends += 1;
}

void Requests::mark_refused(std::uint64_t id) {
  Request& request = requests_.at(id);
  // If it was sent once and refused, no copy can reach the log.
  if (request.sends == 1) request.sends = 0;
}

const Requests::Request* Requests::find(std::uint64_t id) const {
  const auto entry = requests_.find(id);
  return entry == requests_.end() ? nullptr : &entry->second;
}

std::optional<Requests::Request> Requests::take(std::uint64_t id) {
  const auto entry = requests_.find(id);
  if (entry == requests_.end()) return std::nullopt;
  return remove(entry);
}

std::vector<Requests::Request> Requests::take_copies(CommandKey key) {
  std::vector<Request> copies;
  for (auto at = by_key_.lower_bound({key, 0}); at != by_key_.end() && at->first == key;
       at = by_key_.lower_bound({key, 0})) {
    copies.push_back(remove(requests_.find(at->second)));
  }
  return copies;
}

std::vector<Requests::Request> Requests::take_expired(Instant now) {
  std::vector<Request> expired;
  while (next_expiry() <= now && !requests_.empty()) {
    expired.push_back(remove(requests_.find(by_expiry_.begin()->second)));
    const Request& request = expired.back();
    if (request.stage == Stage::proposed)
      expired_through_ = std::max(expired_through_, request.slot);
  }
  return expired;
}

Requests::Request Requests::remove(ById::iterator entry) {
  const std::uint64_t id = entry->first;
  Request request = std::move(entry->second);
  requests_.erase(entry);
  by_key_.erase({request.key, id});
  by_expiry_.erase({request.expires, id});
  bytes_ -= request.command.size();
  if (request.stage == Stage::queued) queued_bytes_ -= request.command.size();
  return request;
}

void Requests::describe(std::vector<QueuedItem>& items, std::size_t count_max) const {
  using Shown = QueuedItem::Stage;  // in the order of Stage
  constexpr std::array kShown{Shown::waiting, Shown::forwarded, Shown::queued, Shown::in_flight};
  for (const auto& [id, request] : requests_) {
    if (items.size() >= count_max) return;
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
  }
}

void Requests::hash_into(StateHasher& hasher) const {
  // The limits are settings, the indexes follow from the requests, and slots matter only
  // near the limit for the data, which no exploration reaches.
  const auto& [limits, next_id, requests, by_key, by_expiry, queue, queued_bytes, bytes,
               expired_through] = *this;
  hasher.add(next_id, requests.size(), queue, queued_bytes, bytes);
  for (const auto& [id, request] : requests) {
    const auto& [origin, command, operation, key, expires, stage, slot, was_proposed, sends] =
        request;
    hasher.add(id, command, key.session, key.sequence, expires, stage, was_proposed, sends);
    hasher.add(origin);
  }
}

}  // namespace paxledger::engine
