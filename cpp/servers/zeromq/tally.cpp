#include "servers/zeromq/tally.hpp"

#include "base/logging/log.hpp"
#include "network/config/letters.hpp"

namespace paxledger::zeromq {

Tally::Tally(const net::Loop& loop, const config::ZeromqEntry& entry)
    : Tally(loop, EntryReport{.address = entry.address.text(),
                              .topic = entry.topic,
                              .group = entry.group,
                              .subscriber = entry.subscriber}) {}

Tally::Tally(const net::Loop& loop, EntryReport names)
    : counters(std::move(names)),
      loop_(&loop),
      label_("the entry " + config::address_as_typed(counters.address) + " (topic " +
             config::as_typed(counters.topic) + ")") {}

void Tally::refuse(PeerRefusal reason, const std::string& why) {
  ++counters.refused_peers[std::string(to_string(reason))];
  counters.last_refusal = why;
  warn(to_string(reason), "closed a connection: " + why);
}

void Tally::refuse(MessageRefusal reason) {
  ++counters.refused_messages[std::string(to_string(reason))];
  const char* why = "a message or a reply may have 64 MiB";
  if (reason == MessageRefusal::too_many_frames) why = "it has more than 1000 frames";
  if (reason == MessageRefusal::incomplete) why = "its connection ended inside it";
  warn(to_string(reason), std::string("dropped a message: ") + why);
}

void Tally::warn(std::string_view kind, const std::string& text) {
  Instant& quiet_until = quiet_until_[kind];
  if (loop_->now() < quiet_until) return;
  quiet_until = loop_->now() + std::chrono::minutes(1);
  logging::warn("{}: {}", label_, text);
}

}  // namespace paxledger::zeromq
