#include "servers/node/service/old_clients.hpp"

#include <gtest/gtest.h>

#include "core/kv/runs/published.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::node {
namespace {

// A cluster of version 5, with a message in the topic `shop/jobs`.
class ClientsOfTheLastRelease : public testing::Test {
 protected:
  ClientsOfTheLastRelease() {
    kv::append_publication(publication, {group.topic.prefix, "m"});
    machine.run(kv::Publish{publication, 0});
  }

  [[nodiscard]] std::string sender_of(const kv::Operation& operation) const {
    const SharedBytes bytes(kv::encode_command({operation, SessionId(1), Sequence(1)}));
    return OldClients::recognize(wire::ExecuteRequest{.command = bytes}, machine);
  }
  [[nodiscard]] std::string watcher_of(const std::string& prefix, bool knows_runs = false) const {
    return OldClients::recognize(wire::WatchRequest{.query = {kv::KeyRange::of_prefix(prefix)},
                                                    .is_turn = prefix == group.prefix,
                                                    .knows_runs = knows_runs},
                                 machine);
  }

  kv::VersionedMachine machine{kVersionMin};
  kv::GroupKeys group{kv::TopicKeys("shop/jobs"), "workers"};
  std::string publication;
  OldClients clients;
  Instant now{std::chrono::seconds(100)};
};

TEST_F(ClientsOfTheLastRelease, AreKnownByWhatVersion6WouldRefuse) {
  const std::string member = R"(a member of the group "workers" of "shop/jobs")";
  const std::string take = kv::Take::Request{.lease = LeaseId(1)}.encode();
  EXPECT_EQ(sender_of(kv::TakeKeys{{group.prefix, take}}), member);
  EXPECT_EQ(watcher_of(group.prefix), member);
  EXPECT_EQ(sender_of(kv::Publish{publication, 0}), R"(a publisher to "shop/jobs")");
  EXPECT_EQ(watcher_of("new#topic/message/"), R"(a reader of "new")");
  for (const char* prefix : {"", "shop/", "shop/jobs#topic/"}) EXPECT_NE(watcher_of(prefix), "");

  for (const char* prefix : {"other/", "shop/jobs#lock/", "shop/jobs#topic/group/"})
    EXPECT_EQ(watcher_of(prefix), "");
  EXPECT_EQ(watcher_of(group.prefix, true) + watcher_of("", true), "");
  EXPECT_EQ(sender_of(kv::Take{{group.prefix, take}}) + sender_of(kv::Put{"k", "v"}), "");
}

TEST_F(ClientsOfTheLastRelease, HoldTheVersionUntilTheyAreQuietOrIgnored) {
  clients.listen(now);
  EXPECT_TRUE(clients.holds_version(machine, now));
  EXPECT_FALSE(clients.holds_version(kv::VersionedMachine(kVersionMin), now)) << "it has no topic";
  now = now + OldClients::kListeningTime;
  EXPECT_FALSE(clients.holds_version(machine, now));

  for (int i = 0; i < 100; ++i) clients.note(std::to_string(i), now);
  EXPECT_EQ(clients.upgrade(machine, now).old_clients.size(), OldClients::kNamesMax);
  EXPECT_TRUE(clients.holds_version(machine, now + OldClients::kCountsFor / 2));
  EXPECT_FALSE(clients.holds_version(machine, now + OldClients::kCountsFor));
  EXPECT_FALSE(clients.holds_version(kv::VersionedMachine(), now));
  clients.ignore(now);
  EXPECT_FALSE(clients.holds_version(machine, now));
}

TEST_F(ClientsOfTheLastRelease, GetNoPageWithNewMessagesFromVersion6On) {
  const auto page_of = [](const std::string& key) {
    kv::ChangePageWriter page;
    page.add({{.key = key, .value = "t#topic/published", .revision = Revision(2)}});
    return page.finish(Revision(2));
  };
  const kv::ChangePage published = page_of(kv::published_key_of(group.topic.prefix));
  EXPECT_TRUE(check_old_watch(published, machine).ok());
  const kv::VersionedMachine upgraded;
  EXPECT_EQ(check_old_watch(published, upgraded).error().reason, Reason::client_too_old);
  EXPECT_TRUE(check_old_watch(page_of(group.cursor_key()), upgraded).ok());
}

}  // namespace
}  // namespace paxledger::node
