// The part of the command `topic` that shows and changes named subscribers.
#pragma once

#include "client/bus/subscribers.hpp"
#include "tools/cli/commands.hpp"

namespace paxledger::cli {

using Subscribers = std::vector<client::SubscriberStatus>;

// Reads the --since of a reader: a moment, or "all". Without a text, it is now.
[[nodiscard]] Result<kv::Moment> reader_start_of(const std::optional<std::string>& since);

struct SubscriberEdit {
  std::optional<std::string> added;
  std::optional<std::string> deleted;
  std::optional<std::string> rewound;
  std::optional<std::string> since;
};
// Adds its options. Each excludes those in `earlier`, and is then appended to them.
void add_subscriber_options(Command& command, SubscriberEdit& edit, arguments::Words& earlier);

// Does nothing without an option of the edit. `first` is the message that is to come next.
[[nodiscard]] client::Outcome edit_subscriber(client::Client& client, const std::string& topic,
                                              const SubscriberEdit& edit,
                                              std::optional<std::uint64_t> first, bool skips_old);

// Lists the subscribers of these topics, whose keys begin with the prefix.
[[nodiscard]] Result<Subscribers> find_subscribers(const Connection& connection,
                                                   const std::string& prefix,
                                                   const std::vector<kv::TopicStatus>& topics);
// Returns the list of those that belong to the topic.
[[nodiscard]] Json subscribers_json(const Subscribers& subscribers, const std::string& topic);
// Returns a newline and a table, or nothing without subscribers.
[[nodiscard]] std::string subscribers_text(const Subscribers& subscribers, bool names_topic);

// Errors: bad_request, if a subscriber may lose messages by a prune of the history before this
// moment; those of a read, if that cannot be found out.
[[nodiscard]] Result<void> check_prune_spares_subscribers(client::Client& client,
                                                          const kv::Moment& before);

// Returns "90s", "15m" or "3h".
[[nodiscard]] std::string seconds_cell(std::uint64_t seconds);

}  // namespace paxledger::cli
