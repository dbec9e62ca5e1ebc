#include "sim/phases/mirror_script.hpp"

#include <algorithm>

#include "core/kv/mirror/mirror_state.hpp"
#include "core/kv/user.hpp"

namespace paxledger::sim {
namespace {

constexpr std::uint64_t kEtcdCluster = 0xe7cd;

// Without a version, it is a delete.
std::string encode_mirrored(const std::string& key, const Model::Item& item) {
  std::string bytes;
  kv::append_entry(bytes, {key, item.value, Revision(item.created), Revision(item.revision),
                           item.version, LeaseId(item.lease)});
  return bytes;
}

}  // namespace

MirrorScript::MirrorScript(const Model& etcd, Prng& prng, Send send)
    : etcd_(etcd), prng_(prng), send_(std::move(send)) {
  take_over();
}

void MirrorScript::take_over() {
  ++follower_;
  send_(kv::FollowEtcd{kv::MirrorMark{kEtcdCluster, follower_, "http://etcd"}.encode()},
        ErrorCode::ok);
}

void MirrorScript::send_revision(std::uint64_t revision, const std::vector<std::string>& entries,
                                 Stage stage) {
  kv::MirrorRevision::Head head{follower_, Revision(revision_), 0, Stage::continued};
  std::string part;
  const auto send_part = [&](ErrorCode code) {
    send_(kv::MirrorRevision{Revision(revision), head.encode() + part}, code);
  };
  if (prng_.chance(1, 8)) {
    part = encode_mirrored("abandoned", {"", revision, revision, 1});
    send_part(ErrorCode::ok);
    take_over();
    send_part(ErrorCode::compare_failed);
    head.follower = follower_;
    part.clear();
  }
  for (const std::string& entry : entries) {
    part += entry;
    if (!prng_.chance(1, 4)) continue;
    send_part(ErrorCode::ok);
    if (prng_.chance(1, 4)) send_part(ErrorCode::compare_failed);
    ++head.part;
    part.clear();
  }
  head.stage = stage;
  send_part(ErrorCode::ok);
  if (prng_.chance(1, 8)) send_part(ErrorCode::compare_failed);
  revision_ = revision;
  if (stage == Stage::within_gap && prng_.chance(1, 4)) {
    send_(kv::PromoteMirror{Revision(revision)}, ErrorCode::compare_failed);
  }
}

void MirrorScript::send_other_command() {
  const std::string own_key = std::string(kv::kSystemPrefix) + "own";
  switch (prng_.below(6)) {
    case 0:
      return send_(kv::Put{"key0", "not of etcd"}, ErrorCode::unauthorized);
    case 1:
      return send_(kv::GrantLease(kv::kLeaseMillisecondsMin), ErrorCode::unauthorized);
    case 2:
      send_(kv::Put{own_key, "first", Revision(0)}, ErrorCode::ok);
      send_(kv::Put{own_key, "second", Revision(0)}, ErrorCode::compare_failed);
      return send_(kv::Remove{own_key}, ErrorCode::ok);
    case 3:
      return send_(kv::FollowEtcd{kv::MirrorMark{kEtcdCluster + 1}.encode()},
                   ErrorCode::compare_failed);
    case 4:
      return send_(kv::ReportProgress{follower_, kv::MirrorProgress().encode()}, ErrorCode::ok);
    default:
      return send_(kv::ReportComparison{kv::MirrorComparison().encode()}, ErrorCode::ok);
  }
}

bool MirrorScript::advance() {
  if (revision_ == etcd_.revision()) return false;
  const std::uint64_t first = revision_ + 1;
  const std::uint64_t skipped = revision_ == 0 || prng_.chance(1, 6) ? prng_.below(20) : 0;
  const std::uint64_t last = std::min(first + skipped, etcd_.revision());
  Model::State next = etcd_.state_at(last);
  // etcd has neither system keys nor topics, whose timers the leader would run after the promotion.
  std::erase_if(next, [](const auto& each) {
    return kv::is_system_key(each.first) || each.first.find("#topic/") != std::string::npos;
  });

  std::map<std::uint64_t, std::vector<std::string>> entries{{last, {}}};
  for (const auto& [key, item] : state_) {
    if (!next.contains(key)) entries[first].push_back(encode_mirrored(key, {.revision = first}));
  }
  for (const auto& [key, item] : next) {
    if (item.revision < first) continue;
    auto& list = entries[item.revision];
    // A transaction of etcd can delete a range, and then put one of its keys.
    if (prng_.chance(1, 10)) list.push_back(encode_mirrored(key, {.revision = item.revision}));
    list.push_back(encode_mirrored(key, item));
  }
  for (const auto& [revision, list] : entries) {
    send_revision(revision, list, revision == last ? Stage::whole : Stage::within_gap);
    if (prng_.chance(1, 3)) send_other_command();
  }
  if (last > first) missed_ = Revision(prng_.between(first, last - 1));
  state_ = std::move(next);
  return true;
}

void MirrorScript::promote() {
  for (const auto& [key, item] : state_) {
    if (item.lease == 0 || prng_.chance(1, 2)) continue;
    std::string lease;
    append_le(lease, item.lease);
    append_le(lease, kv::kLeaseMillisecondsMin);
    send_(kv::AdoptLeases{lease}, ErrorCode::ok);
  }
  send_(kv::PromoteMirror{revision().next()}, ErrorCode::compare_failed);
  send_(kv::PromoteMirror{revision()}, ErrorCode::ok);
  const kv::MirrorRevision::Head late{follower_, revision()};
  send_(kv::MirrorRevision{revision().next(), late.encode()}, ErrorCode::compare_failed);
  send_(kv::FollowEtcd{kv::MirrorMark{kEtcdCluster}.encode()}, ErrorCode::compare_failed);
  send_(kv::Put{"key0", "its own"}, ErrorCode::ok);
}

}  // namespace paxledger::sim
