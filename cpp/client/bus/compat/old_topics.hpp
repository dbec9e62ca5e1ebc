// Topics below cluster version 3, where clients build them from transactions (recipes/compat).
#pragma once

#include "client/coordination/hold.hpp"
#include "core/kv/topics/topic_list.hpp"

namespace paxledger::client {

// Finds out whether the nodes have commands for topics, and calls `then` under the lock of the
// background, with the time that is left. Calls that wait for the answer keep their order.
void ask_for_topic_commands(Client& client, const kv::TopicKeys& topic, const CallOptions& call,
                            std::function<void(Result<bool>, const CallOptions&)> then);

void publish_by_recipe(Client& client, const kv::TopicKeys& topic, std::string_view value,
                       const CallOptions& call, Client::Callback done);
void retain_by_recipe(Client& client, const kv::TopicKeys& topic, const kv::Retention& retention,
                      Client::Callback done);

// Each call of the result gives the recipe for the next message of one member, or for joining.
[[nodiscard]] std::function<std::unique_ptr<recipes::Recipe>(bool only_joins)> member_by_recipe(
    const kv::GroupKeys& group, const std::string& name, std::uint64_t ttl_ms, bool skips_old);

// Builds a page of topics from scans, for nodes that cannot list topics. It blocks.
[[nodiscard]] Result<kv::TopicPage> list_topics_by_scans(Client& client,
                                                         const kv::TopicQuery& query,
                                                         const CallOptions& call);

}  // namespace paxledger::client
