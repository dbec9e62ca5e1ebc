#include "sim/world/event.hpp"

#include <variant>

namespace paxledger::sim {

namespace {

template <class... Functions>
struct Overloaded : Functions... {
  using Functions::operator()...;
};
template <class... Functions>
Overloaded(Functions...) -> Overloaded<Functions...>;

std::size_t size_of(const paxos::Message& message) {
  return std::visit(
      Overloaded{[](const paxos::Accept& m) { return m.value.size(); },
                 [](const paxos::Promise& m) { return m.accepted.size(); },
                 [](const paxos::Forward& m) { return m.command.size(); },
                 [](const paxos::Blocks& m) { return m.blocks.size(); },
                 [](const paxos::ForwardReply& m) { return static_cast<std::size_t>(m.id); },
                 [](const auto&) { return std::size_t{0}; }},
      message);
}

}  // namespace

void add_to(TraceHash& hash, const paxos::Message& message) {
  const trace::Subject subject = trace::subject_of(message);
  hash.add(message.index());
  hash.add(subject.ballot.round.value());
  hash.add(subject.ballot.node.value());
  hash.add(subject.slot.value());
  hash.add(size_of(message));
}

}  // namespace paxledger::sim
