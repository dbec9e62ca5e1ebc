// The commands of administrators and of etcd fronts. The model judges their results.
#include <algorithm>

#include "core/kv/user.hpp"
#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

// An operation does not own its bytes, so these functions pass it on instead of returning it.
using SendCommand = std::function<void(const kv::Operation&, std::string_view via)>;

void send_history_command(Program& program, const SendCommand& send) {
  Prng& prng = program.prng();
  const std::uint64_t revision = program.model().revision();
  if (program.profile().work.prunes_permille > 0 && prng.chance(1, 3)) {
    const Height newest = std::max(program.world().history().height(), Height(1));
    send(kv::Prune{Height(prng.between(1, newest.value()))}, {});
  } else if (revision > 0 && prng.chance(1, 2)) {  // At revision 0 it would begin a restore.
    send(kv::RaiseRevision{Revision(revision + prng.below(5))}, {});
  } else {
    send(kv::Compact{Revision(prng.between(1, revision + 2))}, {});
  }
}

// A cluster with writes must refuse these. One without gets them in phases/successor.hpp.
void send_adoption(Program& program, const SendCommand& send) {
  if (program.prng().chance(1, 2)) {
    constexpr std::uint64_t kAdoptedLeases = std::uint64_t{1} << 63;
    std::string lease;
    append_le(lease, kAdoptedLeases + program.observations().writes.next_number());
    append_le(lease, kv::kLeaseMillisecondsMin);
    return send(kv::AdoptLeases{lease}, {});
  }
  const Revision after(std::max<std::uint64_t>(program.model().revision(), 1));
  std::string body;
  append_le(body, after.value());
  kv::append_entry(body, {"adopted", "v", after.next(), after.next(), 1});
  send(kv::AdoptKeys{after.next(), body}, {});
}

void send_front_command(Program& program, const SendCommand& send) {
  Prng& prng = program.prng();
  const std::string via = kv::Via{program.model().fronts_generation(), "alice"}.encode();
  const std::string owner = program_key(prng.below(program.profile().programs.count));
  const std::string heir = program_key(prng.below(program.profile().programs.count));
  const std::string_view settings = prng.chance(1, 2) ? Model::kOpen : Model::kProtected;
  switch (prng.below(6)) {
    case 0:
      return send(kv::ConfigureFronts{{}, settings}, via);
    case 1:
      return send(kv::ConfigureFronts{owner, settings}, {});
    case 2:
      return send(kv::GrantLease(prng.between(100, 500)), via);
    case 3:
      return send(kv::RegisterFront{}, {});
    case 4:
      return send(kv::RecordOwner{owner, prng.chance(1, 3) ? kv::encode_user({owner}) : ""}, {});
    default:
      return send(kv::MoveLeases{owner, heir}, {});
  }
}

}  // namespace

Async<void> administer(Program& program) {
  const auto begin = [&](const auto& done) {
    const SendCommand send = [&](const kv::Operation& operation, std::string_view via) {
      program.client().execute(operation, {}, done, via);
    };
    if (program.prng().chance(3, 5)) return send_front_command(program, send);
    if (program.prng().chance(2, 3)) return send_history_command(program, send);
    send_adoption(program, send);
  };
  const client::Outcome outcome = co_await program.call(begin);
  // The settings of one front may lock the others.
  if (outcome.code != ErrorCode::unauthorized) program.record("administer", outcome);
}

}  // namespace paxledger::sim
