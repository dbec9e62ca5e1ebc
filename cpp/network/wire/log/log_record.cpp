#include "network/wire/log/log_record.hpp"

#include <cstdint>
#include <variant>

namespace paxledger::wire {

namespace {

enum class Kind : std::uint8_t { promise = 1, accept = 2 };

constexpr std::size_t kPromiseBytes = 17;
constexpr std::size_t kAcceptFixedBytes = 25;

struct Encoder {
  std::string& out;

  void kind(Kind value) const { append_le(out, static_cast<std::uint8_t>(value)); }
  void ballot(const paxos::Ballot& ballot) const {
    append_le(out, ballot.epoch.value());
    append_le(out, ballot.round.value());
    append_le(out, ballot.node.value());
  }

  void operator()(const paxos::PromiseRecord& record) const {
    kind(Kind::promise);
    ballot(record.ballot);
  }
  void operator()(const paxos::AcceptRecord& record) const {
    kind(Kind::accept);
    ballot(record.ballot);
    append_le(out, record.slot.value());
    out += record.value.view();
  }
};

Error malformed(std::string_view data, const std::string& what) {
  return {ErrorCode::damaged, "log record of " + std::to_string(data.size()) + " bytes: " + what};
}

paxos::Ballot read_ballot(std::string_view data) {
  return {Epoch(read_le<std::uint32_t>(data, 1)), Round(read_le<std::uint64_t>(data, 5)),
          NodeId(read_le<std::uint32_t>(data, 13))};
}

}  // namespace

void append_log_record(std::string& out, const paxos::DurableRecord& record) {
  std::visit(Encoder{out}, record);
}

Result<paxos::DurableRecord> decode_log_record(const SharedBytes& data) {
  const std::string_view view = data.view();
  if (view.empty()) return malformed(view, "expected a kind");
  switch (static_cast<Kind>(view[0])) {
    case Kind::promise:
      if (view.size() != kPromiseBytes) return malformed(view, "expected a promise of 17");
      return paxos::DurableRecord(paxos::PromiseRecord{read_ballot(view)});
    case Kind::accept:
      if (view.size() < kAcceptFixedBytes)
        return malformed(view, "expected an accept of 25 or more");
      return paxos::DurableRecord(paxos::AcceptRecord{read_ballot(view),
                                                      Slot(read_le<std::uint64_t>(view, 17)),
                                                      data.slice(kAcceptFixedBytes)});
  }
  return malformed(view,
                   "kind " + std::to_string(static_cast<unsigned char>(view[0])) + " is not known");
}

std::size_t log_record_bytes(const paxos::DurableRecord& record) {
  const auto* accept = std::get_if<paxos::AcceptRecord>(&record);
  return kAcceptFixedBytes + (accept != nullptr ? accept->value.size() : 0);
}

}  // namespace paxledger::wire
