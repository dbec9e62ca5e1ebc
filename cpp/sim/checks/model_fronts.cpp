// The part of the model (sim/checks/model.hpp) for etcd fronts and their owners. It knows no users,
// so no owner has a prefix.
#include <algorithm>

#include "base/byte_reader.hpp"
#include "sim/checks/model.hpp"

namespace paxledger::sim {

Model::Answer Model::run_for_fronts(unsigned kind, std::uint64_t argument, const std::string& key,
                                    std::string_view value) {
  enum Kind : std::uint8_t {
    configure_fronts = 27,
    adopt_keys,
    adopt_leases,
    register_front,
    record_owner,
    move_leases
  };
  const bool is_adopting = compacted_ == 0 && (revision_ == 0 || adopted_revision_ != 0);
  if ((kind == adopt_keys || kind == adopt_leases) && !is_adopting && !mirror_) {
    return {ErrorCode::compare_failed, revision_};
  }
  if (kind == adopt_keys) return run_adopt_keys(argument, value);

  Answer answer{.revision = revision_};
  if (kind == configure_fronts) {
    is_protected_[key] = value != kOpen;
    if (key.empty()) ++fronts_generation_;
  } else if (kind == adopt_leases) {
    for (ByteReader in(value); !in.empty();) {
      const auto id = in.number<std::uint64_t>();
      Lease& lease = leases_.try_emplace(id, Lease{.owner = "(etcd)"}).first->second;
      lease.ttl_us = in.number<std::uint64_t>() * 1000;
      lease.deadline = now_ + lease.ttl_us;
    }
  } else if (kind == register_front) {
    if (is_sender_locked()) return {ErrorCode::unauthorized};
    recorded_owners_.insert(sender_);
  } else if (kind == record_owner && !value.empty()) {
    recorded_owners_.insert(key);
  } else if (kind == record_owner) {
    recorded_owners_.erase(key);
    if (!key.empty()) is_protected_.erase(key);
  } else if (kind == move_leases) {
    std::uint64_t moved = 0;
    for (auto& [id, lease] : leases_) {
      if (id < argument || lease.owner != key) continue;
      lease.owner = value;
      ++moved;
    }
    append_le(answer.value, std::uint64_t{0});
    append_le(answer.value, moved);
  }
  return answer;
}

bool Model::is_sender_locked() const {
  if (recorded_owners_.contains(sender_)) return false;
  if (is_protected_.contains("") && is_protected_.at("")) return false;
  if (!sender_.empty() && is_protected_.contains(sender_)) return is_protected_.at(sender_);
  return std::ranges::any_of(is_protected_, [](const auto& each) { return each.second; });
}

std::pair<std::string, Model::Item> Model::read_item(ByteReader& in) {
  constexpr std::uint64_t kLeaseMark = std::uint64_t{1} << 63;
  const std::string key(in.sized());
  Item item;
  item.created = in.number<std::uint64_t>();
  item.revision = in.number<std::uint64_t>();
  item.version = in.number<std::uint64_t>();
  if (item.version >= kLeaseMark) {
    item.version -= kLeaseMark;
    item.lease = in.number<std::uint64_t>();
  }
  item.value = in.sized();
  return {key, item};
}

Model::Answer Model::run_adopt_keys(std::uint64_t revision, std::string_view body) {
  ByteReader in(body);
  const auto after = in.number<std::uint64_t>();
  if (after != revision_ || after != adopted_revision_) {
    return {ErrorCode::compare_failed, revision_};
  }
  State next = state_;
  std::map<std::string, std::uint16_t> orders;
  bool lacks_lease = false;
  while (!in.empty()) {
    const auto [key, item] = read_item(in);
    if (!next.emplace(key, item).second) return {ErrorCode::compare_failed, revision_};
    lacks_lease = lacks_lease || (item.lease != 0 && !leases_.contains(item.lease));
    orders.emplace(key, static_cast<std::uint16_t>(orders.size()));
  }
  if (lacks_lease) return {ErrorCode::not_found};
  revision_ = revision - 1;
  commit(std::move(next), false, orders);
  revision_ = revision;
  adopted_revision_ = revision;
  return {ErrorCode::ok, revision};
}

}  // namespace paxledger::sim
