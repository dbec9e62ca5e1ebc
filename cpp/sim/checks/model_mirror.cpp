// The part of the model (sim/checks/model.hpp) for the mirror of an etcd.
#include "base/byte_reader.hpp"
#include "sim/checks/model.hpp"

namespace paxledger::sim {

std::optional<Model::Answer> Model::run_for_mirror(unsigned kind, std::uint64_t argument,
                                                   const std::string& key, std::string_view value) {
  enum Kind : std::uint8_t { follow_etcd = 33, mirror_revision, report_progress, promote = 37 };
  Answer done{ErrorCode::ok, revision_};
  Answer unexpected{ErrorCode::compare_failed, revision_};
  if (kind == follow_etcd) {
    const auto cluster = read_le<std::uint64_t>(value, 0);
    if (mirror_ ? mirror_->cluster != cluster : revision_ != 0) return unexpected;
    if (!mirror_) mirror_ = Mirror{.cluster = cluster};
    mirror_->follower = read_le<std::uint64_t>(value, 8);
    mirror_->parts.clear();
    return done;
  }
  if (kind < follow_etcd) return mirror_ ? run_in_mirror(kind, argument, key) : std::nullopt;
  if (!mirror_) return unexpected;
  if (kind == mirror_revision) return run_mirror_revision(argument, value);
  if (kind == report_progress && argument != mirror_->follower) return unexpected;
  if (kind != promote) return done;

  if (!mirror_->is_whole || argument != revision_) return unexpected;
  constexpr std::uint64_t kHour = 3'600'000'000;
  for (const auto& [name, item] : state_) {
    if (item.lease != 0)
      leases_.try_emplace(item.lease, Lease{kHour, now_ + kHour, false, "(etcd)"});
  }
  mirror_.reset();
  return done;
}

// The model treats every transaction as a write.
std::optional<Model::Answer> Model::run_in_mirror(unsigned kind, std::uint64_t argument,
                                                  const std::string& key) {
  enum Kind : std::uint8_t {
    put = 3,
    remove,
    compare_and_put = 6,
    prune = 21,
    configure_fronts = 27,
    adopt_leases = 29,
    record_owner = 31,
    move_leases
  };
  const std::set<unsigned> usual{prune, configure_fronts, adopt_leases, record_owner, move_leases};
  if (usual.contains(kind)) return std::nullopt;
  const bool is_plain = kind == put || kind == remove || kind == compare_and_put;
  if (!is_plain || !key.starts_with("\xffpaxledger/")) return Answer{ErrorCode::unauthorized};

  std::uint64_t& writes = mirror_->own_writes[key];
  if (kind == remove && writes == 0) return Answer{ErrorCode::not_found};
  if ((kind == compare_and_put || argument != 0) && argument != writes) {
    return Answer{ErrorCode::compare_failed, writes};
  }
  writes = kind == remove ? 0 : writes + 1;
  return Answer{ErrorCode::ok, writes};
}

Model::Answer Model::run_mirror_revision(std::uint64_t revision, std::string_view body) {
  enum Stage : std::uint8_t { whole, within_gap, continued };
  ByteReader head(body);
  auto& parts = mirror_->parts;
  if (head.number<std::uint64_t>() != mirror_->follower ||
      head.number<std::uint64_t>() != revision_ || head.number<std::uint16_t>() != parts.size() ||
      (!parts.empty() && mirror_->parts_revision != revision)) {
    return {ErrorCode::compare_failed, revision_};
  }
  const auto stage = head.number<std::uint8_t>();
  parts.emplace_back(head.rest());
  mirror_->parts_revision = revision;
  if (stage == continued) return {ErrorCode::ok, revision_};

  State next = state_;
  std::map<std::string, std::uint16_t> orders;
  std::uint16_t count = 0;
  for (const std::string& part : parts) {
    for (ByteReader in(part); !in.empty();) {
      const auto [key, item] = read_item(in);
      next[key] = item;
      if (item.version == 0) next.erase(key);
      orders[key] = count++;
    }
  }
  // If a key comes twice, the order is that of the keys. Several parts have none.
  if (std::exchange(count, 0) != orders.size()) {
    for (auto& [key, order] : orders) order = count++;
  }
  if (std::exchange(parts, {}).size() > 1) orders.clear();

  const bool has_skipped = !mirror_->is_whole || revision != revision_ + 1;
  mirror_->is_whole = stage == whole;
  if (has_skipped && mirror_->is_whole) compacted_ = revision;
  revision_ = revision - 1;
  commit(std::move(next), false, orders);
  revision_ = revision;
  return {ErrorCode::ok, revision};
}

}  // namespace paxledger::sim
