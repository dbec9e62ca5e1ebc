// The kind and the fields of each peer message (docs/spec/peer-protocol.md). The encoder and
// the decoder both follow this table.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <tuple>

#include "core/paxos/messages.hpp"

namespace paxledger::wire {

template <class T, class... Wanted>
concept Is = (std::same_as<std::remove_cvref_t<T>, Wanted> || ...);

template <std::uint8_t kind, class... Types>
struct PeerFields {
  static constexpr std::uint8_t kKind = kind;
  // The fields of a ballot and of a head are items of the array around them.
  static constexpr std::size_t kItems = ((Is<Types, paxos::Ballot> ? 3
                                          : Is<Types, paxos::Head> ? 2
                                                                   : 1) +
                                         ...);
  std::tuple<Types&...> all;
};

template <std::uint8_t kind, class... Types>
PeerFields<kind, Types...> fields(Types&... all) {
  return {std::tie(all...)};
}

template <class... Rows>
struct FieldTable : Rows... {
  using Rows::operator()...;
};
template <class... Rows>
FieldTable(Rows...) -> FieldTable<Rows...>;

// Never reuse a number. Parts of messages have 0.
inline constexpr FieldTable kPeerFields{
    [](Is<paxos::Ballot> auto& m) { return fields<0>(m.epoch, m.round, m.node); },
    [](Is<paxos::Head> auto& m) { return fields<0>(m.height, m.hash); },
    [](Is<paxos::AcceptedValue> auto& m) { return fields<0>(m.slot, m.ballot, m.value); },
    [](Is<paxos::Heartbeat> auto& m) {
      return fields<1>(m.promised, m.leading, m.hears_leader, m.leader, m.non_voting, m.head,
                       m.confirmed, m.repairing, m.disputed, m.disk_full, m.snapshot);
    },
    [](Is<paxos::PreVote> auto& m) { return fields<2>(m.ballot); },
    [](Is<paxos::PreVoteReply> auto& m) { return fields<3>(m.ballot, m.granted, m.promised); },
    [](Is<paxos::Prepare> auto& m) { return fields<4>(m.ballot, m.first); },
    [](Is<paxos::Promise> auto& m) {
      return fields<5>(m.ballot, m.first, m.through, m.complete, m.applied, m.accepted);
    },
    [](Is<paxos::Accept> auto& m) { return fields<6>(m.ballot, m.slot, m.value, m.applied); },
    [](Is<paxos::Accepted> auto& m) { return fields<7>(m.ballot, m.slot); },
    [](Is<paxos::Nack> auto& m) { return fields<8>(m.promised); },
    [](Is<paxos::Forward> auto& m) { return fields<9>(m.id, m.budget_ms, m.command); },
    [](Is<paxos::ForwardReply> auto& m) { return fields<10>(m.id, m.code, m.revision, m.value); },
    [](Is<paxos::ReadIndexRequest> auto& m) { return fields<11>(m.id); },
    [](Is<paxos::ReadIndexReply> auto& m) { return fields<12>(m.id, m.confirmed, m.index); },
    [](Is<paxos::ReadProbe> auto& m) { return fields<13>(m.ballot, m.probe); },
    [](Is<paxos::ReadProbeAck> auto& m) { return fields<14>(m.ballot, m.probe); },
    [](Is<paxos::FetchBlocks> auto& m) { return fields<15>(m.first, m.bytes_max); },
    [](Is<paxos::Blocks> auto& m) { return fields<16>(m.first, m.blocks, m.head, m.disputed); },
    [](Is<paxos::TakeOver> auto& m) { return fields<17>(m.ballot); },
    [](Is<paxos::CheckpointWanted> auto& m) { return fields<18>(m.at_least); },
    [](Is<paxos::CheckpointVote> auto& m) { return fields<19>(m.value); },
    [](Is<paxos::FetchSnapshot> auto& m) { return fields<20>(m.height, m.offset); },
    [](Is<paxos::SnapshotPiece> auto& m) {
      return fields<21>(m.height, m.offset, m.bytes, m.last);
    },
    [](Is<paxos::UpkeepMessage> auto& m) { return fields<22>(m.id, m.is_answer, m.bytes); },
    [](Is<paxos::ForwardCheck> auto& m) { return fields<23>(m.id, m.copy, m.session, m.sequence); },
    [](Is<paxos::ForwardMissing> auto& m) { return fields<24>(m.id, m.copy); },
    [](Is<paxos::LinkProbe> auto& m) { return fields<25>(m.id, m.bytes); },
    [](Is<paxos::LinkProbeAck> auto& m) { return fields<26>(m.id); },
};

// The flags of paxos::Health share one byte. The first has its lowest bit.
inline constexpr std::array kHealthFlags{
    &paxos::Health::is_preferred,   &paxos::Health::can_lead,     &paxos::Health::is_tested,
    &paxos::Health::reaches_leader, &paxos::Health::disk_slow,    &paxos::Health::hears_you,
    &paxos::Health::loses_data,     &paxos::Health::is_at_reserve};

// The newer fields of a heartbeat follow it as a forward_reply with this id, which answers no
// request. Older programs ignore that, whereas an unknown kind or field would cost the whole
// packet.
inline constexpr std::uint64_t kHeartbeatTailId = UINT64_MAX;

}  // namespace paxledger::wire
