// Sends messages to a new cluster under their old numbers (kv::RestoreMessages).
//
// They come in the order of the ledger, so topics alternate, and a command is for one run list. So
// it collects a command for each list. Both those commands and the ones under way have a bound in
// bytes.
#pragma once

#include <deque>
#include <future>
#include <map>
#include <string>
#include <string_view>

#include "client/transport/client.hpp"
#include "core/kv/topics/carry.hpp"

namespace paxledger::backup {

// Errors of all functions: those of the commands.
class MessageWrites {
 public:
  explicit MessageWrites(client::Client& client) : client_(client) {}

  // Makes the list if there is none, and raises kv::RunSummary::dropped_through.
  Result<void> open_list(std::string_view list, Revision dropped_through);
  // Adds one message, as kv::CarriedRunWriter does, but the numbers may come in any order.
  Result<void> add(std::string_view list, const kv::CarriedRun& about, std::string_view value);
  // Returns once the cluster has all of it.
  Result<void> finish();

  // Returns the highest revision of the commands that have ended.
  [[nodiscard]] Revision newest() const { return newest_; }

 private:
  struct Collected {
    kv::CarriedRunWriter runs;
    Revision last;
    std::size_t bytes = 0;
  };
  struct Sent {
    std::string list;
    std::string body;
    Revision dropped_through;
    std::future<client::Outcome> outcome;
  };

  Result<void> send(Sent command);
  Result<void> send_collected(const std::string& list, Collected& collected);
  Result<void> send_all_collected();
  void execute(Sent& command);
  Result<void> wait_for_oldest();

  client::Client& client_;
  std::map<std::string, Collected, std::less<>> collected_;
  std::size_t collected_bytes_ = 0;
  std::deque<Sent> sent_;
  std::size_t sent_bytes_ = 0;
  Revision newest_;
};

}  // namespace paxledger::backup
