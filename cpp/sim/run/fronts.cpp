#include "sim/run/fronts.hpp"

#include <algorithm>
#include <array>

#include "kv/user.hpp"

namespace paxledger::sim {
namespace {

// Other clients open their sessions with lower numbers, and get leases with lower ids.
constexpr std::uint64_t kFrontOpenings = std::uint64_t{1} << 47;
constexpr std::uint64_t kAdoptedLeases = std::uint64_t{1} << 63;

std::string owner_of_front(std::uint64_t index) {
  return "front" + std::to_string(index);
}

}  // namespace

void Fronts::wake(World& world) {
  if (world.history().version() < kv::Via::need().version) return;
  for (std::size_t index = 0; index < fronts_.size(); ++index) {
    const Front& front = fronts_[index];
    const bool has_work = !front.command.empty() || begun_ < work_.operations;
    const bool waits = front.request != RequestKey() && world.now() <= front.asked_until;
    if (has_work && !waits) ask(index, world);
  }
}

void Fronts::ask(std::size_t index, World& world) {
  Front& front = fronts_[index];
  const auto& nodes = world.nodes();
  const NodeId node = nodes[prng_.below(nodes.size())];
  if (!world.running(node)) return;
  const Duration timeout = std::chrono::milliseconds(prng_.between(5, work_.timeout_ms_max));
  front.asked_until = world.now() + timeout;
  front.request = world.next_request();
  if (front.session == SessionId(0)) {
    const std::string owner = owner_of_front(index);
    const SessionId number(kFrontOpenings + front.request.value());
    (void)world.propose(node, {kv::OpenSession{work_.session_ms, owner}, number}, timeout);
    return;
  }
  if (front.command.empty()) {
    ++begun_;
    front.sequence = front.sequence.next();
    front.command = draw_command(front, world);
  }
  // The answer may come within the call, and clear the front's command.
  const std::string bytes = front.command;
  const kv::Command command = *kv::parse_command(bytes);
  (void)world.propose(node, command, timeout);
  const NodeId other = nodes[prng_.below(nodes.size())];
  if (prng_.chance(1, 4) && world.running(other)) (void)world.propose(other, command, timeout);
}

std::string Fronts::draw_command(const Front& front, const World& world) {
  const Model& model = world.history().model();
  const auto encode = [&front](const kv::Operation& operation, std::string_view via = {}) {
    const Sequence acknowledged(front.sequence.value() - 1);
    return kv::encode_command({operation, front.session, front.sequence, acknowledged, via});
  };
  const std::string via = kv::Via{model.fronts_generation(), "alice"}.encode();
  const std::string owner = owner_of_front(prng_.below(fronts_.size()));
  const std::string_view settings = prng_.chance(1, 2) ? Model::kOpen : Model::kProtected;
  const std::uint64_t ttl_ms = prng_.between(100, 500);
  const bool has_owners = world.history().version() >= kv::MoveLeases::need().version;

  switch (prng_.below(has_owners ? 10 : 6)) {
    case 0:
      return encode(kv::ConfigureFronts{{}, settings}, via);
    case 1:
      return encode(kv::ConfigureFronts{owner, settings});
    case 2:
    case 3:
      return encode(kv::GrantLease(ttl_ms), via);
    case 4: {
      const std::array lease{LeaseId(kAdoptedLeases + begun_), LeaseId(ttl_ms)};
      return encode(kv::AdoptLeases{kv::encode_lease_ids(lease)});
    }
    case 5: {
      // A cluster with writes must refuse it. One without gets it in simulation_successor.cpp.
      const Revision after(std::max<std::uint64_t>(model.revision(), 1));
      std::string body;
      append_le(body, after.value());
      kv::append_entry(body, {"adopted", "v", after.next(), after.next(), 1});
      return encode(kv::AdoptKeys{after.next(), body});
    }
    case 6:
      return encode(kv::RegisterFront{});
    case 7:
      return encode(kv::RecordOwner{owner, prng_.chance(1, 3) ? kv::encode_user({owner}) : ""});
    default:
      return encode(kv::MoveLeases{owner, owner_of_front(prng_.below(fronts_.size()))});
  }
}

bool Fronts::answered(const Answered& answered) {
  const auto front = std::ranges::find(fronts_, answered.request.key, &Front::request);
  if (front == fronts_.end()) return false;
  front->request = {};
  const auto& result = std::get<kv::CommandResult>(answered.reply.what);
  if (result.code == ErrorCode::session_expired) {
    *front = {};
  } else if (result.code == ErrorCode::ok && front->session == SessionId(0)) {
    front->session = kv::decode_session_id(result.value.view());
  } else if (!is_refusal(result.code) && result.code != ErrorCode::timeout) {
    front->command.clear();
  }
  return true;
}

}  // namespace paxledger::sim
