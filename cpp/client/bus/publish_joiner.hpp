// Joins the publishes that a client makes at the same time into one command for each topic.
//
// A command costs the nodes about ten times as much as a further message in it. So while a topic
// has kCommandsMax commands under way, further publishes collect in a batch. That is sent when one
// of those commands ends, or after kWaitMax. A lone publish never waits.
//
// Joined calls share a deadline, and fail together. So a call joins only those whose deadline is
// about its own, and a batch that the cluster refuses for its size is sent again in halves.
//
// Invariant: the calls of a topic are first sent in their order.
#pragma once

#include <map>

#include "client/bus/message_batch.hpp"
#include "client/transport/background.hpp"

namespace paxledger::client {

// The Background of a client owns it, and its lock guards it.
class PublishJoiner {
 public:
  static constexpr std::size_t kCommandsMax = 4;
  static constexpr Duration kWaitMax = std::chrono::milliseconds(5);
  // A joined call ends at most this much before or after its own deadline.
  static constexpr Duration kDeadlineSpreadMax = std::chrono::milliseconds(10);

  // Thread-safe. The revision of the outcome is the number of the message.
  // Precondition: check_message() accepts the message, and it is not sent in parts.
  static void publish(Client& client, const kv::Publication& message, const CallOptions& call,
                      Client::Callback done, const std::vector<Guard>& guards);

  explicit PublishJoiner(Client& client) : client_(client) {}

 private:
  struct Joined {
    MessageBatch messages;
    std::vector<Client::Callback> callers;  // one for each message
    Clock::time_point deadline;             // of the first

    [[nodiscard]] Joined take_first_half();
  };
  // A topic has one while it has a command under way.
  struct Lane {
    std::size_t under_way = 0;
    std::shared_ptr<Joined> waiting;
  };
  using Lanes = std::map<std::string, Lane, std::less<>>;  // by TopicKeys::prefix

  void add(const kv::Publication& message, Duration time, Client::Callback done);
  // Does nothing if no call waits.
  void send_waiting(std::string_view topic);
  void end_command(Lanes::iterator lane);
  Detached send(Lanes::iterator lane, std::shared_ptr<Joined> joined);

  Client& client_;
  Lanes lanes_;
};

}  // namespace paxledger::client
