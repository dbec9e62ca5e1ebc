// Counts what happens at one entry, and logs it at a bounded rate.
#pragma once

#include <map>
#include <string>

#include "network/config/zeromq_settings.hpp"
#include "network/net/polling/loop.hpp"
#include "servers/zeromq/report/report.hpp"

namespace paxledger::zeromq {

class Tally {
 public:
  Tally(const net::Loop& loop, const config::ZeromqEntry& entry);
  Tally(const net::Loop& loop, EntryReport names);

  // `why` completes "closed a connection: ".
  void refuse(PeerRefusal reason, const std::string& why);
  void refuse(MessageRefusal reason);
  // Logs the text, unless it has logged one of this kind within the last minute.
  void warn(std::string_view kind, const std::string& text);

  EntryReport counters;  // only the names and the counters of the entry

 private:
  const net::Loop* loop_;
  std::string label_;
  std::map<std::string_view, Instant> quiet_until_;  // by kind, which is a literal
};

}  // namespace paxledger::zeromq
