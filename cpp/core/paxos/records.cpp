#include "core/paxos/records.hpp"

#include <algorithm>

namespace paxledger::paxos {

namespace {

struct Replay {
  DurableState& state;

  void operator()(const PromiseRecord& record) const {
    state.promised = std::max(state.promised, record.ballot);
  }
  void operator()(const AcceptRecord& record) const {
    state.promised = std::max(state.promised, record.ballot);
    state.accepted[record.slot] = {record.slot, record.ballot, record.value};
  }
};

}  // namespace

void DurableState::replay(const DurableRecord& record) {
  std::visit(Replay{*this}, record);
}

void DurableState::trim(Slot through) {
  accepted.erase(accepted.begin(), accepted.upper_bound(through));
}

}  // namespace paxledger::paxos
